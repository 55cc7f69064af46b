using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Lists ended conflicts of a keyspace from all replicas, newest first. The write that stands names a conflict. Several
/// replicas may have it, perhaps with different losers; it is listed once, with all of them. Every node gives a page.
/// What follows the end of a node's page is left to the next page, since that node may have something in between.
/// </summary>
internal sealed class ConflictSearch(
    INodes nodes,
    EventualPartitions partitions,
    EventualHost host,
    EventualTransport transport,
    TimeProvider time
)
{
    /// <summary>Bytes of one node's answer.</summary>
    private const int MaxAnswerBytes = 4 << 20;

    /// <summary>Most conflicts of one page.</summary>
    private const int MaxLimit = 1000;

    /// <summary>A page from all nodes.</summary>
    public async Task<ConflictPage> RunAsync(
        KeyspaceMap keyspace,
        ConflictPosition? after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        limit = Math.Clamp(limit, 1, MaxLimit);
        var query = new ConflictQuery(keyspace.Keyspace.Name, after, limit + 1, MaxAnswerBytes);
        var names = keyspace.Ranges.SelectMany(range => range.Nodes).Distinct().ToList();
        var replies = await Task.WhenAll(
            names.Select(name => AskAsync<NodeConflicts>(name, default, query, timeout, cancellationToken)).ToList()
        );
        var open = replies
            .Where(reply => reply is { IsLast: false, Conflicts.Length: > 0 })
            .Select(reply => PositionOf(reply!.Conflicts[^1]))
            .ToList();
        var found = Distinct(replies.SelectMany(reply => reply?.Conflicts ?? []))
            .TakeWhile(record =>
                open.TrueForAll(end => PositionComparer.Instance.Compare(PositionOf(record), end) >= 0)
            )
            .ToList();
        var isLast = found.Count <= limit && open.Count == 0;
        List<ConflictRecord> page = [.. found.Take(limit)];
        return new()
        {
            Conflicts = page,
            Next = isLast || page.Count == 0 ? null : PositionOf(page[^1]),
            Missing = [.. names.Where((_, index) => replies[index] is not { IsWhole: true })],
        };
    }

    /// <summary>What this node's replicas have.</summary>
    public async Task<NodeConflicts> FindHereAsync(ConflictQuery query)
    {
        var isWhole = true;
        List<ConflictRecord> all = [];
        foreach (var partition in partitions.Own.Where(partition => partition.Keyspace.Name == query.Keyspace))
        {
            var id = partition.Range.Id;
            if ((host.FindOpen(id) ?? await host.FindAsync(id, partition.On(nodes.Self)!.Id)) is { } replica)
                all.AddRange(
                    replica
                        .GetConflicts(Lsn.Zero, int.MaxValue)
                        .Select(conflict => conflict.Record)
                        .Where(record =>
                            query.After is not { } after
                            || PositionComparer.Instance.Compare(PositionOf(record), after) < 0
                        )
                );
            else
                isWhole = false;
        }

        List<ConflictRecord> sorted = [.. Distinct(all)];
        List<ConflictRecord> page = [];
        var bytes = 0L;
        foreach (var record in sorted)
        {
            bytes += record.Key.Length + record.Losers.Sum(loser => (long)loser.Value.Length + loser.Field.Length);
            if (page.Count > 0 && (page.Count == query.Limit || bytes > query.MaxBytes))
                break;
            page.Add(record);
        }

        return new([.. page], page.Count == sorted.Count, isWhole);
    }

    /// <summary>Lets the replicas of a key forget the conflicts that a write ended.</summary>
    public async Task<ConflictDismissal> DismissAsync(
        EventualPartition partition,
        ReadOnlyMemory<byte> key,
        Dot winner,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var request = new DismissRequest(key, winner);
        var names = partition.Range.Nodes.ToList();
        var replies = await Task.WhenAll(
            names
                .Select(name => AskAsync<bool?>(name, partition.Range.Id, request, timeout, cancellationToken))
                .ToList()
        );
        return Array.TrueForAll(replies, reply => reply is null)
            ? ConflictDismissal.Failed(
                Failure.Unknown(ErrorCode.OutcomeUnknown, "no replica of the key responded in time")
            )
            : new()
            {
                Found = replies.Contains(true),
                Missing = [.. names.Where((_, index) => replies[index] is null)],
            };
    }

    private async Task<T?> AskAsync<T>(
        string name,
        RangeId partition,
        object request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (!nodes.IsUp(name) || timeout <= TimeSpan.Zero)
            return default;
        try
        {
            var running = transport.CallAsync<T>(name, partition, request);
            return await nodes.UnlessSilentAsync(name, running).WaitAsync(timeout, time, cancellationToken);
        }
        catch (Exception exception) when (nodes.IsCallFailure(exception))
        {
            return default;
        }
    }

    private static ConflictPosition PositionOf(ConflictRecord record) => new(record.At, record.Winner);

    /// <summary>Newest first, records of one conflict as one: a write has one name, and one key.</summary>
    private static IEnumerable<ConflictRecord> Distinct(IEnumerable<ConflictRecord> records) =>
        records
            .GroupBy(PositionOf)
            .OrderByDescending(same => same.Key, PositionComparer.Instance)
            .Select(same =>
                same.First() with
                {
                    Losers =
                    [
                        .. same.SelectMany(record => record.Losers)
                            .DistinctBy(loser => (loser.Dot, Convert.ToHexString(loser.Field.Span)))
                            .OrderBy(loser => loser.Dot),
                    ],
                }
            );

    private sealed class PositionComparer : IComparer<ConflictPosition>
    {
        public static readonly PositionComparer Instance = new();

        public int Compare(ConflictPosition? left, ConflictPosition? right)
        {
            var byTime = left!.At.CompareTo(right!.At);
            return byTime != 0 ? byTime : left.Winner.CompareTo(right.Winner);
        }
    }
}
