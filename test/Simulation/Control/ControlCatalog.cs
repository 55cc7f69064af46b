using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Simulation.Control;

/// <summary>A node's view of the real rows in range 0.</summary>
internal sealed class ControlCatalog(ControlCluster cluster, ControlNode node) : ICatalog
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    private long _confirmedAt;

    public CatalogSnapshot? Current { get; private set; }

    public TimeSpan Age => Current is null ? TimeSpan.MaxValue : node.Time.GetElapsedTime(_confirmedAt);

    public Failure? CutOffFailure => null;

    public string? MissingVoters => null;

    private RangeDescriptor Range => node.Machine.Catalog.MetaRange;

    public RangeDescriptor? Find(RangeId range) => range == RangeId.Meta ? Range : Current?.FindRange(range);

    public async Task<CatalogSnapshot> RefreshAsync(CancellationToken cancellationToken)
    {
        var began = node.Time.GetTimestamp();
        var row = await ReadAsync(leader =>
            leader.ReadAsync(new(MetaRows.Bytes(MetaRows.CatalogKey), default, Range.Generation))
        );
        if (!row.Found)
            throw Unavailable("the database is not created yet");
        if (row.Version != Current?.Version)
        {
            var all = new RangeScan(
                [],
                null,
                row.ReadTimestamp,
                KeyLimits.MaxScanLimit,
                false,
                false,
                KeyLimits.MaxScanPageBytes,
                null,
                Range.Generation
            );
            var read = cluster.Checks.Parse(row.Version, (await ReadAsync(leader => leader.ScanAsync(all))).Items);
            Current = Current?.Version > read.Version ? Current : read;
            node.Machine.Catalog = new(Current.Catalog.DatabaseId, Current.FindRange(RangeId.Meta)!);
        }

        _confirmedAt = Math.Max(_confirmedAt, began);
        return Current;
    }

    public async Task<MetaChangeResult> TryChangeAsync(
        CatalogSnapshot based,
        CatalogRow catalog,
        IEnumerable<MetaChange> changes,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        var failure = await WriteAsync(catalog, RequestRules.IfUnchanged(based), [.. changes]);
        if (failure is { Code: not ErrorCode.VersionMismatch })
            throw failure.Code == ErrorCode.RangeMoved ? Unavailable(failure.Detail) : new GrainDbException(failure);
        await RefreshAsync(cancellationToken).Quietly();
        return new(IsDone: failure is null, null);
    }

    public async Task<Failure?> WriteAsync(CatalogRow catalog, WriteCondition condition, MetaChange[] rows)
    {
        KeyWrite[] writes =
        [
            MetaChange.Put(MetaRows.CatalogKey, catalog).ToWrite() with
            {
                Condition = condition,
            },
            .. rows.Select(row => row.ToWrite()),
        ];
        var result = await node.Requests.AskAsync(Range, leader => leader.WriteAsync(new(writes, Range.Generation)));
        if (result.Failure is not null)
            return result.Failure;
        node.Trace($"wrote {string.Join(' ', rows.Select(row => row.Key))}");
        cluster.Checks.OnWritten(rows);
        cluster.AfterCatalogWrite?.Invoke(node.Name);
        return null;
    }

    public Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(
        IdempotencyStamp idempotency,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException("the scenarios send no idempotency keys");

    private static GrainDbException Unavailable(string detail) =>
        new(Failure.NotApplied(ErrorCode.Unavailable, detail));

    private async Task<T> ReadAsync<T>(Func<RangeLeader, ValueTask<T>> read)
        where T : IFailable<T>
    {
        var reading = node.Requests.AskAsync(Range, read);
        await Task.WhenAny(reading, Task.Delay(CallTimeout, node.Time));
        var result = reading.IsCompleted ? await reading : throw Unavailable("the catalog does not answer");
        return result.Failure is { } failure ? throw Unavailable(failure.Detail) : result;
    }
}
