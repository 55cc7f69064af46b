using GrainDb.Engine.Time;

namespace GrainDb.Engine.Control;

/// <summary>
/// Remembers the transferees of one range that were not elected. A node can take records and still lose every election,
/// for example if its own connections are blocked. Handing over to it again and again would leave the range without a
/// leader nearly all the time.
/// </summary>
/// <remarks>
/// The nodes do not share it, because that would cost a write of the catalog for each lost election. So each leader
/// learns by itself that a node cannot win.
/// </remarks>
internal sealed class TransferBackoff(Backoff pauses)
{
    private readonly Dictionary<string, (int Count, TimeSpan At)> _failed = new(StringComparer.Ordinal);

    public void Fail(string node, TimeSpan now) =>
        _failed[node] = (_failed.TryGetValue(node, out var last) && !IsOld(last.At, now) ? last.Count + 1 : 1, now);

    public void Reset(string node) => _failed.Remove(node);

    public bool MustWait(string node, TimeSpan now) =>
        _failed.TryGetValue(node, out var last) && now - last.At < pauses.After(last.Count);

    /// <summary>Whether no failure counts any more.</summary>
    public bool IsEmpty(TimeSpan now) => _failed.Values.All(last => IsOld(last.At, now));

    private bool IsOld(TimeSpan at, TimeSpan now) => now - at > 2 * pauses.Longest;
}
