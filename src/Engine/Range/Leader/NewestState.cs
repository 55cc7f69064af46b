using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The state of a range that a commit at a timestamp will find: the applied versions and the proposals before it in the
/// log. The caller holds the replica's gate. An answer based on proposals must wait until they are committed.
/// </summary>
/// <param name="store">The applied versions.</param>
/// <param name="overlay">The proposals.</param>
/// <param name="at">The timestamp.</param>
internal sealed class NewestState(VersionStore store, ProposalOverlay overlay, Timestamp at)
{
    /// <summary>The most versions that the reads of intervals may examine.</summary>
    public const int MaxExamined = 500_000;

    private int _examined;

    public Timestamp At => at;

    /// <summary>Among the versions that <see cref="Find"/> has returned; zero if none expires.</summary>
    public Timestamp EarliestExpiry { get; private set; }

    /// <summary>Whether an answer depended on a proposal.</summary>
    public bool HasSeenProposals { get; private set; }

    /// <summary>Whether the limit was reached, so that the rows of an interval are incomplete.</summary>
    public bool IsExhausted => _examined >= MaxExamined;

    /// <summary>Returns the visible version of a key; null if there is none.</summary>
    public ScanItem? Find(ReadOnlyMemory<byte> key, bool withValue = true)
    {
        var found = FindVisible(key, withValue);
        if (found is { ExpiresAt: { IsZero: false } expiry } && (EarliestExpiry.IsZero || expiry < EarliestExpiry))
            EarliestExpiry = expiry;
        return found;
    }

    /// <summary>Whether a key has a visible version. Its expiry does not bound the commit.</summary>
    public bool Exists(ReadOnlyMemory<byte> key) => FindVisible(key, withValue: false) is not null;

    private ScanItem? FindVisible(ReadOnlyMemory<byte> key, bool withValue)
    {
        if (overlay.TryGet(key, out var proposed))
        {
            HasSeenProposals = true;
            return ToItem(proposed);
        }

        if (store.Get(key, at, withValue) is not { } version)
            return null;
        var (contentType, value) = withValue ? StoredValue.Read(version.Value) : ("", default);
        return new(key, version.Timestamp, contentType, value)
        {
            ExpiresAt = version.ExpiresAt,
            LeaseDigest = withValue ? StoredValue.ReadLease(version.Value.Span) : null,
        };
    }

    /// <summary>Returns the first visible rows of an interval, in ascending order.</summary>
    /// <param name="start">The inclusive start.</param>
    /// <param name="end">The exclusive end; null for none.</param>
    /// <param name="limit">The most rows.</param>
    /// <param name="maxBytes">The reading stops after this many bytes. The last row may exceed them.</param>
    public IReadOnlyList<ScanItem> FindIn(
        ReadOnlyMemory<byte> start,
        ReadOnlyMemory<byte>? end,
        int limit,
        int maxBytes
    )
    {
        var proposed = overlay.Count == 0 ? [] : overlay.In(start, end).ToList();
        var stored = FindStored(start, end, limit + proposed.Count, maxBytes);
        if (proposed.Count == 0)
            return stored;
        HasSeenProposals = true;
        var replaced = proposed.Select(entry => entry.Write.Key).ToHashSet(KeyComparer.Instance);
        return
        [
            .. stored
                .Where(row => !replaced.Contains(row.Key))
                .Concat(proposed.Select(ToItem).OfType<ScanItem>())
                .OrderBy(row => row.Key, KeyComparer.Instance)
                .Take(limit),
        ];
    }

    private List<ScanItem> FindStored(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end, int limit, int maxBytes)
    {
        var rows = new List<MvccRow>();
        var bytes = 0L;
        while (!IsExhausted)
        {
            var slice = store.Scan(
                new(start.ToArray(), end?.ToArray(), at, limit - rows.Count, (int)Math.Max(1, maxBytes - bytes)),
                rows
            );
            _examined += slice.Examined;
            bytes += slice.Bytes;
            if (slice.ResumeKey is not { } resume || rows.Count >= limit || bytes > maxBytes)
                break;
            start = resume;
        }

        return rows.ConvertAll(row =>
        {
            var (contentType, value) = StoredValue.Read(row.Version.Value);
            return new ScanItem(row.Key, row.Version.Timestamp, contentType, value)
            {
                ExpiresAt = row.Version.ExpiresAt,
                LeaseDigest = StoredValue.ReadLease(row.Version.Value.Span),
            };
        });
    }

    private ScanItem? ToItem(ProposalOverlay.Entry entry) =>
        entry.IsTombstone || (!entry.ExpiresAt.IsZero && entry.ExpiresAt <= at)
            ? null
            : new ScanItem(entry.Write.Key, entry.Timestamp, entry.Write.ContentType, entry.Write.Value)
            {
                ExpiresAt = entry.ExpiresAt,
                LeaseDigest = entry.Write.LeaseDigest,
            };
}
