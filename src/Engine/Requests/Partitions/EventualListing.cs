using GrainDb.Engine.Eventual;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Lists one partition after the other, each in the order of its replicas (<see cref="EventualStore.Order"/>). The node
/// keeps nothing between two pages, so any other node can go on.
/// <para>
/// Deleted and expired keys are dropped only after the merge. A replica that dropped its tombstones itself would let
/// one that is behind show the deleted value.
/// </para>
/// </summary>
internal sealed class EventualListing(
    EventualRouter router,
    PartitionReader reader,
    HybridLogicalClock clock,
    TimeProvider time
) : IEventualListing
{
    /// <summary>Asking the replicas for fewer keys would save nothing.</summary>
    private const int LeastAskedKeys = 64;

    /// <summary>A page reads no further after this time, or after a quarter of the request's time.</summary>
    private static readonly TimeSpan LongestPage = TimeSpan.FromSeconds(1);

    public async Task<ListedPage> ListAsync(
        ListQuery query,
        EventualLevel level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var map = await router.RequireKeyspaceAsync(query.Keyspace, timeout, cancellationToken);
        if ((uint)query.From.Partition >= (uint)map.Ranges.Count)
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.InvalidRequest, "the cursor names no partition of this keyspace")
            );

        var page = new Page(query, map.Keyspace.Conflict, clock.Now());
        var position = query.From;
        do
        {
            // The more keys it has dropped, the more it asks for. So a rare prefix costs few calls.
            var request = new StatesExport(Replica: default, Configuration: 0, position.After)
            {
                MaxKeys = Math.Max(LeastAskedKeys, query.Limit - page.Keys.Count + page.Dropped),
            };
            var partition = map.Ranges[position.Partition].Id;
            var after = page.Take(await reader.ReadAsync(partition, request, level, budget, cancellationToken));
            position = after.IsEmpty ? new(position.Partition + 1, After: default) : new(position.Partition, after);
            if (position.Partition == map.Ranges.Count)
                return new(page.Keys, Next: null, page.Now);
        } while (!page.IsFull && budget.Elapsed < LongestPage && budget.Elapsed < timeout / 4);

        return new(page.Keys, position, page.Now);
    }

    private sealed class Page(ListQuery query, ConflictPolicy policy, Timestamp now)
    {
        private long _bytes;

        public List<ListedKey> Keys { get; } = [];

        /// <summary>The keys that are deleted, have expired, or lie outside the prefix.</summary>
        public int Dropped { get; private set; }

        public Timestamp Now => now;

        public bool IsFull => Keys.Count >= query.Limit || _bytes >= KeyLimits.MaxScanPageBytes;

        /// <returns>The key after which the listing goes on; empty at the end of the partition.</returns>
        public ReadOnlyMemory<byte> Take(MergedPage merged)
        {
            for (var index = 0; index < merged.States.Count; index++)
            {
                Take(merged.States[index]);
                if (IsFull && index < merged.States.Count - 1)
                    return merged.States[index].Key;
            }

            return merged.Next;
        }

        private void Take(KeyState stored)
        {
            var (key, state) = stored;
            var set = key.Span.StartsWith(query.Prefix.Span) ? DottedSetCodec.Decode(state) : null;
            if (set is null || !set.IsVisibleAt(now))
            {
                Dropped++;
                return;
            }

            Keys.Add(new(key, state, CausalContext.Of(policy, set, key.Span).Encode()));
            _bytes += key.Length + state.Length;
        }
    }
}
