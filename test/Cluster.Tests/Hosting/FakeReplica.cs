using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>A replica as a test wants it: without an answer set it says that it cannot serve.</summary>
internal sealed class FakeReplica(RangeId range, string node) : IReplicaGrain
{
    public static readonly Failure CannotServe = Failure.NotApplied(ErrorCode.Unavailable, "closed too long ago");

    public List<RangeRead> Reads { get; } = [];

    public List<RangeScan> Scans { get; } = [];

    /// <summary>In place of an answer.</summary>
    public Failure? Failure { get; set; } = CannotServe;

    /// <summary>What it throws.</summary>
    public Exception? Exception { get; set; }

    /// <summary>What it waits for before it answers.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    /// <summary>Its closed timestamp.</summary>
    public Timestamp Closed { get; set; }

    public TimeSpan Staleness { get; set; }

    /// <summary>Lets it serve.</summary>
    public FakeReplica Serves(ulong closed, int stalenessMs)
    {
        (Failure, Closed, Staleness) = (null, new Timestamp(closed), TimeSpan.FromMilliseconds(stalenessMs));
        return this;
    }

    public async ValueTask<ReadResult> ReadAsync(RangeRead request)
    {
        Reads.Add(request);
        await EnterAsync();
        return Failure is not null
            ? ReadResult.Failed(Failure)
            : new ReadResult
            {
                ReadTimestamp = At(request.AsOf),
                ServedBy = Me,
                Staleness = Staleness,
            };
    }

    public async ValueTask<ScanResult> ScanAsync(RangeScan request)
    {
        Scans.Add(request);
        await EnterAsync();
        var at = request.MayReadEarlier && Closed < request.AsOf ? Closed : At(request.AsOf);
        return Failure is not null
            ? ScanResult.Failed(Failure)
            : new ScanResult
            {
                ReadTimestamp = at,
                ServedBy = Me,
                Staleness = Staleness,
            };
    }

    public Task<PromiseAnswer> PromiseAsync(PromiseRequest request) => throw new NotSupportedException();

    public Task<AppendAnswer> AppendAsync(AppendRequest request) => throw new NotSupportedException();

    public Task<FetchAnswer> FetchAsync(FetchRequest request) => throw new NotSupportedException();

    public Task<SnapshotAnswer> ReceiveSnapshotAsync(SnapshotChunk chunk) => throw new NotSupportedException();

    public Task ReleaseAsync(ReleaseNotice notice) => throw new NotSupportedException();

    private ServedBy Me => new("local", range, node, ReplicaRole.Follower);

    private Timestamp At(Timestamp asOf) => asOf.IsZero ? Closed : asOf;

    private async Task EnterAsync()
    {
        if (Exception is not null)
            throw Exception;
        await Gate;
    }
}
