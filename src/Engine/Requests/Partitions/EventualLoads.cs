using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Stores the rows of a frame. It divides them by partition, and those of a partition into chunks. For each chunk it
/// (1) reads the states of its keys at the level, and (2) has one replica coordinate all its puts, each with the
/// context of its key's state. So a chunk costs the calls and flushes that one key would cost.
/// </summary>
/// <remarks>
/// Without the read each row would become one more sibling, also in every retry, and under <c>lww</c> a slow clock
/// could make it lose against an older value. The coordinator's own states are not enough, because it may be behind.
/// </remarks>
internal sealed class EventualLoads(
    EventualRouter router,
    PartitionReader reader,
    ICatalog catalog,
    EventualOptions options,
    HybridLogicalClock clock,
    TimeProvider time
) : IEventualLoads
{
    /// <summary>More large chunks would only wait at the replicas, and delay other writes.</summary>
    private const int UsualPartitionsAtOnce = 8;

    /// <summary>
    /// Each partition costs two round trips, however few rows it gets, and a retry begins with the first one again. So
    /// a frame for many partitions works on more of them at once, or it might never end within its timeout.
    /// </summary>
    private const int MaxPartitionsInTurn = 8;

    /// <summary>A replica takes no other write while it evaluates a chunk.</summary>
    private const int MaxChunkRows = 1000;

    public async Task<int[]> LoadAsync(
        PackedWrites rows,
        EventualLevel level,
        Timestamp notAfter,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var map = await router.RequireKeyspaceAsync(rows.Keyspace, timeout, cancellationToken);
        if (FindRefusal(map, rows) is { } refusal)
            throw new GrainDbException(refusal);

        var load = new Load(rows, map.Keyspace.Conflict, level, notAfter, budget);
        var waiting = new ConcurrentQueue<IGrouping<RangeId, int>>(
            Enumerable.Range(0, rows.Count).GroupBy(row => map.Find(map.RoutingKeyOf(rows.KeyAt(row)).Span).Id)
        );
        var workers = Math.Max(UsualPartitionsAtOnce, (waiting.Count + MaxPartitionsInTurn - 1) / MaxPartitionsInTurn);
        await Task.WhenAll(Enumerable.Range(0, workers).Select(_ => WorkAsync()).ToList());
        return load.Conclude();

        async Task WorkAsync()
        {
            try
            {
                while (waiting.TryDequeue(out var partition))
                {
                    // The keys of a frame ascend, and this sort is stable. So it gives the order of the replicas.
                    int[] sorted = [.. partition.OrderBy(row => StateTable.LeafOf(rows.KeyAt(row)))];
                    for (var done = 0; done < sorted.Length && !load.HasFailed; )
                        done += await StoreChunkAsync(
                            load,
                            partition.Key,
                            NextChunk(rows, sorted, done),
                            cancellationToken
                        );
                }
            }
            catch (GrainDbException exception)
            {
                load.NoteFailure(exception.Failure);
            }
        }
    }

    private Failure? FindRefusal(KeyspaceMap map, PackedWrites rows)
    {
        if (CrdtReading.IsCrdt(map.Keyspace.Conflict))
            return Failure.NotApplied(
                ErrorCode.UnsupportedForFamily,
                $"keys of '{rows.Keyspace}' have a data type; use its operations instead of values"
            );

        // A replica of 0.7.0 would ignore the keys of a read, and does not know the call for many writes.
        if (!catalog.Current!.AllNodesKnow(NodeRow.FormatOf080))
            return Failure.NotApplied(
                ErrorCode.InvalidRequest,
                "a load needs all nodes to run 0.8.0 or later; until then, read and put each key"
            );
        for (var row = 0; row < rows.Count; row++)
        {
            if (rows.RowAt(row).IsDeletion)
                return Failure.NotApplied(ErrorCode.InvalidRequest, $"row {row} is a deletion; a load takes only puts");
        }

        return null;
    }

    /// <summary>Returns at least one row.</summary>
    private int[] NextChunk(PackedWrites rows, int[] sorted, int first)
    {
        var end = first + 1;
        var bytes = rows.RowAt(sorted[first]).Length;
        while (end < sorted.Length && end - first < MaxChunkRows)
        {
            bytes += rows.RowAt(sorted[end]).Length;
            if (bytes > options.MaxBatchBytes)
                break;
            end++;
        }

        return sorted[first..end];
    }

    /// <returns>How many rows are done: not the whole chunk, if its keys have large states.</returns>
    private async Task<int> StoreChunkAsync(
        Load load,
        RangeId partition,
        int[] chunk,
        CancellationToken cancellationToken
    )
    {
        var keys = Array.ConvertAll(chunk, load.Rows.KeyAt);
        var request = new StatesExport(Replica: default, Configuration: 0, After: default) { Keys = keys };
        var page = await reader.ReadAsync(partition, request, load.Level, load.Budget, cancellationToken);
        var done = page.Next.IsEmpty
            ? chunk.Length
            : Array.FindIndex(keys, key => key.Span.SequenceEqual(page.Next.Span)) + 1;
        var writes = load.ToWrites(chunk.AsSpan(0, done), page, clock.Now());
        if (writes.Length == 0)
            return done;

        var keyspace = load.Rows.Keyspace;
        var result = await router.WriteManyAsync(keyspace, writes, load.Level, load.Budget.Left, cancellationToken);
        if (result.Failure is not { Outcome: Outcome.NotApplied })
            load.NoteWritten();
        return result.Failure is null ? done : throw new GrainDbException(result.Failure);
    }

    /// <summary>One frame, and what has become of its rows. Thread-safe.</summary>
    private sealed record Load(
        PackedWrites Rows,
        ConflictPolicy Policy,
        EventualLevel Level,
        Timestamp NotAfter,
        TimeBudget Budget
    )
    {
        private readonly ConcurrentQueue<int> _existing = new();
        private Failure? _failure;
        private volatile bool _mayHaveWritten;

        public bool HasFailed => Volatile.Read(ref _failure) is not null;

        public void NoteWritten() => _mayHaveWritten = true;

        public void NoteFailure(Failure failure) => Interlocked.CompareExchange(ref _failure, failure, comparand: null);

        /// <summary>Returns the puts of some rows, whose states are in a page.</summary>
        public EventualWrite[] ToWrites(ReadOnlySpan<int> rows, MergedPage page, Timestamp now)
        {
            var states = page.States.ToDictionary(each => each.Key, each => each.State, KeyComparer.Instance);
            var writes = new List<EventualWrite>(rows.Length);
            foreach (var row in rows)
            {
                var put = Rows.WriteAt(row);
                var found = states.TryGetValue(put.Key, out var state) ? DottedSetCodec.Decode(state) : null;
                if (Rows.RequiresAbsence && found?.IsVisibleAt(now) == true)
                {
                    _existing.Enqueue(row);
                    continue;
                }

                writes.Add(
                    new()
                    {
                        Key = put.Key,
                        Kind = EventualWriteKind.Put,
                        Value = put.Value,
                        ContentType = put.ContentType,
                        TimeToLive = put.TimeToLive,
                        Context = found is null ? default : CausalContext.Of(Policy, found, put.Key.Span).Encode(),
                        NotAfter = NotAfter,
                    }
                );
            }

            return [.. writes];
        }

        /// <summary>Returns the rows whose keys exist, or throws the first failure.</summary>
        public int[] Conclude()
        {
            if (_failure is not { } failure)
                return [.. _existing.Order()];
            throw new GrainDbException(
                _mayHaveWritten
                    ? Failure.Unknown(ErrorCode.OutcomeUnknown, $"some rows may be stored, but {failure.Detail}")
                    : failure
            );
        }
    }
}
