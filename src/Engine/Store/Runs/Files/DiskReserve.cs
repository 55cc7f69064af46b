using System.Collections.Concurrent;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The room that a node keeps free so that it can always give space back. Replicas do that one after the other, so it
/// is the most that one of them needs. Thread-safe. See docs/protocols/storage.md.
/// </summary>
internal sealed class DiskReserve
{
    private readonly ConcurrentDictionary<string, Claim> _claims = new(StringComparer.Ordinal);
    private long _bytes;
    private long _lent;

    /// <summary>The logs leave this free, beside their own reserve.</summary>
    public long Bytes => Math.Max(0, Volatile.Read(ref _bytes) - Volatile.Read(ref _lent));

    /// <summary>The largest write. A disk on which it does not fit above the reserves counts as full.</summary>
    public long WriteBytes { get; init; }

    /// <summary>
    /// Rewrites have taken so many more bytes, or returned them. The disk is not full because of those.
    /// </summary>
    public void AddLent(long bytes) => Interlocked.Add(ref _lent, bytes);

    /// <summary>Returns the claim of a replica that is being opened.</summary>
    public Claim Open(string directory) =>
        _claims[directory] = new(this) { Bytes = _claims.GetValueOrDefault(directory)?.Bytes ?? 0 };

    /// <summary>The claim of an idle replica stays, because it will be woken for its garbage.</summary>
    /// <param name="directory">The replica's directory.</param>
    /// <param name="exists">Whether the directory still exists.</param>
    public void Close(string directory, Claim claim, Func<bool> exists)
    {
        claim.Exists = exists;
        if (claim.Bytes == 0)
            _claims.TryRemove(new(directory, claim));
    }

    /// <summary>Lowers the reserve to the largest claim. A claim raises it at once. May read the disk.</summary>
    public void Recount()
    {
        foreach (var pair in _claims.Where(pair => pair.Value.Bytes > 0).OrderByDescending(pair => pair.Value.Bytes))
        {
            if (pair.Value.Exists?.Invoke() != false)
            {
                Volatile.Write(ref _bytes, pair.Value.Bytes);
                return;
            }

            _claims.TryRemove(pair);
        }

        Volatile.Write(ref _bytes, 0);
    }

    /// <summary>What one replica needs.</summary>
    internal sealed class Claim(DiskReserve reserve)
    {
        private long _claimed;

        public long Bytes
        {
            get => Volatile.Read(ref _claimed);
            set
            {
                Volatile.Write(ref _claimed, value);
                if (value > Volatile.Read(ref reserve._bytes))
                    Volatile.Write(ref reserve._bytes, value); // the next count mends a lost race
            }
        }

        /// <summary>Null while the replica is open.</summary>
        public Func<bool>? Exists { get; set; }
    }
}
