using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.State;

/// <summary>
/// The newest writes of a range by their ids, in the order of the log. Every write adds one, and few look for one. So
/// there is no index: a search goes back from the newest entry, and ends where all earlier ids are older than the one
/// that it looks for. The owner synchronizes.
/// </summary>
/// <remarks>
/// An idempotency key for each write would cost several objects and an entry in a dictionary on every replica, and
/// would push out the keys of clients. Ids cost 17 bytes in each record, and a busy range keeps about 5 MB of them on
/// each replica.
/// </remarks>
/// <param name="maxCount">The most writes. Beyond it the oldest are removed early.</param>
internal sealed class RecentWriteIds(int maxCount)
{
    /// <summary>The most writes in the product.</summary>
    public const int MaxCount = 131_072;

    /// <summary>
    /// How long a write stays after its id was issued. Compared with the timestamps of records, so that all replicas
    /// forget at the same record.
    /// </summary>
    public static readonly TimeSpan Retention = TimeSpan.FromSeconds(15);

    private readonly ChunkQueue<Entry> _queue = new();

    /// <summary>
    /// The latest id of all writes that were removed; zero if none was. If an id up to this one is missing, its write
    /// may still have happened.
    /// </summary>
    public Timestamp ForgottenUpTo { get; private set; }

    public int Count => _queue.Count;

    /// <summary>Continues an earlier memory. Call it before the first <see cref="Add"/>.</summary>
    public void Restore(Timestamp forgottenUpTo) => ForgottenUpTo = forgottenUpTo;

    public void Add(in LoggedWrite write)
    {
        _queue.Enqueue(
            new(write, Timestamp.Later(write.Id.Issued, Count > 0 ? _queue[Count - 1].Latest : ForgottenUpTo))
        );
        if (Count > maxCount)
            Forget();
    }

    public LoggedWrite? Find(WriteId id)
    {
        for (var i = Count - 1; i >= 0 && _queue[i].Latest >= id.Issued; i--)
        {
            if (_queue[i].Write.Id == id)
                return _queue[i].Write;
        }

        return null;
    }

    /// <summary>Removes the writes that have expired when a record with this timestamp is applied.</summary>
    public void Expire(Timestamp now)
    {
        while (Count > 0 && _queue[0].Latest.Add(Retention) < now)
            Forget();
    }

    /// <summary>Captures the present writes, oldest first.</summary>
    public IEnumerable<LoggedWrite> Capture() => _queue.Take().Select(entry => entry.Write);

    private void Forget()
    {
        ForgottenUpTo = _queue[0].Latest;
        _queue.Dequeue();
    }

    /// <param name="Latest">The latest id of this write and all earlier ones.</param>
    private readonly record struct Entry(LoggedWrite Write, Timestamp Latest);
}
