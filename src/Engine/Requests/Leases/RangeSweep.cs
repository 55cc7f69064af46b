using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Leases;

/// <summary>
/// One pass over the leased keys of a range. After a failure it goes on where it was. It sets the keys aside whose
/// leases do not answer, so that they delay no others. One call runs at a time.
/// </summary>
internal sealed class RangeSweep(RangeDescriptor range, ILeasedKeys keys, ILeaseRanges ranges, TimeProvider time)
{
    /// <summary>With so many keys set aside, it reads no further page.</summary>
    private const int MaxOpenKeys = 10_000;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private List<ScanItem> _open = [];
    private byte[]? _next = range.Start;
    private volatile bool _isDone;

    public StrayKeys Strays { get; } = new(ranges, LeaseLimits.MaxKeys);

    public bool IsDone => _isDone;

    /// <exception cref="GrainDbException">Something is left for the next call.</exception>
    public async Task ContinueAsync(CancellationToken stopping)
    {
        var silent = new Dictionary<string, Failure>(StringComparer.Ordinal);
        await SettleAsync(silent, stopping);
        while (_next is not null && _open.Count < MaxOpenKeys)
        {
            var page = await keys.ScanAsync(range.Keyspace, _next, range.End, new(time, CallTimeout), stopping);
            if (page.Failure is { } unread)
                throw new GrainDbException(unread);

            // Copies, because a row shares its memory with a whole block.
            _open.InsertRange(0, page.Items.Select(key => key with { Key = key.Key.ToArray() }));
            _next = page.ResumeKey;
            await SettleAsync(silent, stopping);
        }

        if (silent.Count > 0)
            throw new GrainDbException(silent.Values.First());
        _isDone = true;
    }

    /// <param name="silent">The keyspaces of leases that have failed in this call, and are not asked again.</param>
    /// <param name="stopping">The node stops.</param>
    private async Task SettleAsync(Dictionary<string, Failure> silent, CancellationToken stopping)
    {
        var (unasked, failed) = (new List<ScanItem>(), new List<ScanItem>());
        foreach (var ofLease in _open.GroupBy(key => key.LeaseDigest!, StringComparer.Ordinal))
        {
            var (lease, budget) = (LeaseRows.OfDigest(ofLease.Key), new TimeBudget(time, CallTimeout));
            if (silent.ContainsKey(lease.Keyspace))
            {
                unasked.AddRange(ofLease);
            }
            else if (await Strays.SettleAsync(lease, range.Keyspace, ofLease, budget, stopping) is { } failure)
            {
                silent[lease.Keyspace] = failure;
                failed.AddRange(ofLease);
            }
        }

        // An undecided put can block one lease for long. The others of its keyspace then come first next time.
        _open = [.. unasked, .. failed];
    }
}
