using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Routing;

/// <summary>Collects the letters for one node, and sends those that wait in one envelope. Thread-safe.</summary>
internal sealed class Outbox
{
    /// <summary>What a letter takes beside its keys and values.</summary>
    private const int HeadBytes = 256;

    private readonly Lock _gate = new();
    private readonly Queue<(Letter Letter, long Bytes)> _waiting = new();
    private readonly Action<Letter[]> _send;
    private readonly SharedWork _sending;
    private readonly int _envelopeBytes;

    public Outbox(Action<Letter[]> send, IScheduler scheduler, int envelopeBytes) =>
        (_send, _sending, _envelopeBytes) = (send, new(scheduler.Post, SendAll, scheduler.GiveWay), envelopeBytes);

    public void Add(Letter letter, long bytes)
    {
        lock (_gate)
            _waiting.Enqueue((letter, HeadBytes + bytes));
        _sending.Request();
    }

    private void SendAll()
    {
        try
        {
            for (var hasMore = true; hasMore; )
            {
                if (Take(out hasMore) is [_, ..] letters)
                    _send(letters);
            }
        }
        catch (OutOfMemoryException)
        {
            OutOfMemory.CountSwallowed(); // the letters are late or lost
        }
    }

    private Letter[] Take(out bool hasMore)
    {
        lock (_gate)
        {
            var (count, total) = (0, 0L);
            foreach (var (_, bytes) in _waiting)
            {
                count++;
                if ((total += bytes) >= _envelopeBytes)
                    break;
            }

            var letters = new Letter[count];
            for (var i = 0; i < count; i++)
                letters[i] = _waiting.Dequeue().Letter;
            hasMore = _waiting.Count > 0;
            return letters;
        }
    }
}
