using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>A leader that serves everything, at the snapshot asked for or at <see cref="Now"/>.</summary>
internal sealed class FakeLeader(RangeId range) : SilentRange
{
    public static readonly Timestamp Now = new(9_000);

    public List<RangeRead> Reads { get; } = [];

    public List<RangeScan> Scans { get; } = [];

    public List<RangeWrite> Writes { get; } = [];

    public List<string> Transfers { get; } = [];

    /// <summary>
    /// What it says of its changes; nothing, for as long as anybody waits, unless a test says otherwise.
    /// </summary>
    public Func<RangeChanges, CancellationToken, ValueTask<RangeChangesResult>> Changes { get; set; } =
        static async (request, cancellationToken) =>
        {
            var resolved =
                request.AtLeast == Timestamp.Max ? request.After : Timestamp.Later(request.AtLeast, request.After);
            if (request.Wait > TimeSpan.Zero && request.AtLeast == Timestamp.Max)
                await Task.Delay(Timeout.Infinite, cancellationToken);
            return new RangeChangesResult { Resolved = resolved };
        };

    /// <summary>What becomes of a transaction that is sent to it whole.</summary>
    public Func<RangeTransact, ValueTask<TransactResult>> Transacts { get; set; } =
        static _ => throw new InvalidOperationException("no transaction was expected here");

    /// <summary>Another range that answers reads, history, commits and decisions in its place.</summary>
    public IKeyRange? Behind { get; set; }

    public override ValueTask<HistoryResult> HistoryAsync(RangeHistory request) =>
        Behind?.HistoryAsync(request) ?? base.HistoryAsync(request);

    public override ValueTask<RangeCommitResult> CommitAsync(RangeCommit request) =>
        Behind?.CommitAsync(request) ?? base.CommitAsync(request);

    /// <summary>What it says instead of the next writes that it is sent.</summary>
    public Queue<Failure> Refusals { get; } = [];

    /// <summary>Whether it refuses the ids of writes, as if its clock were far behind the sender's.</summary>
    public bool RefusesIds { get; set; }

    public override ValueTask<WriteResult> WriteAsync(RangeWrite request)
    {
        Writes.Add(request);
        if (RefusesIds && !request.Id.IsNone)
            return new(
                new WriteResult
                {
                    Failure = Failure.NotApplied(ErrorCode.InvalidRequest, "the id is too far ahead"),
                    IsIdUnusable = true,
                }
            );
        return new(
            Refusals.TryDequeue(out var refusal)
                ? WriteResult.Failed(refusal)
                : new WriteResult { Version = Now, ServedBy = Me }
        );
    }

    public override ValueTask<TransactResult> TransactAsync(RangeTransact request) => Transacts(request);

    public override ValueTask<RangeDecision> DecideAsync(RangeDecide request) =>
        Behind?.DecideAsync(request) ?? base.DecideAsync(request);

    public override ValueTask<ReadResult> ReadAsync(RangeRead request)
    {
        Reads.Add(request);
        return Behind?.ReadAsync(request) ?? new(new ReadResult { ReadTimestamp = At(request.AsOf), ServedBy = Me });
    }

    public override ValueTask<ScanResult> ScanAsync(RangeScan request)
    {
        Scans.Add(request);
        return new(new ScanResult { ReadTimestamp = At(request.AsOf), ServedBy = Me });
    }

    public override ValueTask<RangeChangesResult> ChangesAsync(
        RangeChanges request,
        CancellationToken cancellationToken
    ) => Changes(request, cancellationToken);

    /// <summary>Completes when it is woken for the first time.</summary>
    public TaskCompletionSource Woken { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override Task<bool> StandAsync()
    {
        Woken.TrySetResult();
        return Task.FromResult(true);
    }

    public override Task TransferLeaderAsync(string node)
    {
        Transfers.Add(node);
        return Task.CompletedTask;
    }

    private ServedBy Me => new("local", range, "n1", ReplicaRole.Leader);

    private static Timestamp At(Timestamp asOf) => asOf.IsZero ? Now : asOf;
}
