using GrainDb.Engine.Leases;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Leases;

/// <summary>What is wrong with the database now.</summary>
internal sealed class LeaseTrouble
{
    /// <summary>Whether no request is lost or late.</summary>
    public bool IsCalm { get; set; }

    /// <summary>Since when the range of leases commits nothing; null while it does.</summary>
    public TimeSpan? OutageSince { get; set; }

    /// <summary>Whether the range of leases refuses writes but keeps its leader, as with full followers.</summary>
    public bool RefusesWrites { get; set; }

    /// <summary>A keyspace that is unavailable; null for none.</summary>
    public string? LostKeyspace { get; set; }
}

/// <summary>The calls of a process. They take time, are refused, or lose their answer and take effect late.</summary>
internal sealed class LeaseCalls(SimulatedProcess process, LeaseDatabase database, LeaseTrouble trouble, Random random)
    : ILeaseRanges,
        ILeaseLeader
{
    /// <summary>How long a leader that has lost its quorum does not know that.</summary>
    private static readonly TimeSpan RangeLease = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestWay = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan LatestEffect = TimeSpan.FromSeconds(1);
    private static readonly Failure Refused = Failure.NotApplied(ErrorCode.Unavailable, "no quorum");
    private static readonly Failure Unanswered = Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer");

    public bool TakesRenewals => trouble.OutageSince is not { } since || process.World.Elapsed - since < RangeLease;

    public UInt128 History => 1;

    public RangeId? RangeOf(string keyspace, ReadOnlyMemory<byte> key) => new RangeId(keyspace[0]);

    public ValueTask<RangeChangesResult> ChangesAsync(Timestamp after, CancellationToken cancellationToken) =>
        new(database.Changes(after));

    public ValueTask<WriteResult> WriteAsync(
        string keyspace,
        KeyWrite[] writes,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        CallAsync([keyspace], () =>
            trouble.RefusesWrites ? WriteResult.Failed(Refused) : database.Write(keyspace, writes)
        );

    public ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => CallAsync([keyspace], () => database.Read(keyspace, key));

    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => CallAsync([keyspace], () => database.Scan(keyspace, query));

    public ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        CallAsync(
            [.. request.Checks.Select(check => check.Keyspace), .. request.Writes.Select(write => write.Keyspace)],
            () => database.Transact(request)
        );

    private ValueTask<T> CallAsync<T>(string[] keyspaces, Func<T> operation)
        where T : IFailable<T>
    {
        var (world, answer) = (process.World, new TaskCompletionSource<T>());
        if (!trouble.IsCalm && random.Next(25) == 0)
        {
            Answer(T.Failed(Unanswered));
            if (random.Next(2) == 0)
                world.Schedule(LatestEffect * random.NextDouble(), null, () => Run());
        }
        else
        {
            world.Schedule(LongestWay * random.NextDouble(), null, () => Answer(Run()));
        }

        return new(answer.Task);

        T Run() =>
            keyspaces.Contains(trouble.LostKeyspace)
            || (trouble.OutageSince is not null && keyspaces.Contains(LeaseDatabase.Leases))
                ? T.Failed(Refused)
                : operation();

        void Answer(T result) =>
            world.Schedule(LongestWay * random.NextDouble(), process, () => answer.SetResult(result));
    }
}
