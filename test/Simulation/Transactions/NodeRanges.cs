using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Transactions;

/// <summary>
/// Ranges as a program reaches them through the simulated network: it asks where a leader was placed, sometimes
/// elsewhere, and asks again what certainly did not happen. Requests about transactions are idempotent, so they may
/// arrive twice, and late.
/// </summary>
internal sealed class NodeRanges(SimulatedCluster cluster, SimulatedProcess process, TimeProvider time, Random random)
    : ITransactionRanges
{
    private static readonly TimeSpan CallPatience = TimeSpan.FromMilliseconds(1500);

    /// <summary>What is held up until it is forgotten arrives so long before the end.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(300);

    /// <summary>What is held up until it is aborted arrives within.</summary>
    private static readonly TimeSpan LongestHoldUp = TimeSpan.FromSeconds(15);

    private readonly Dictionary<TransactionId, bool> _isHeldUp = [];

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(400);

    /// <summary>The ranges as the node knows them.</summary>
    public RangeMap Map => cluster.Node(process.Name).Map;

    public ValueTask<IKeyspaceRoutes?> FindKeyspaceAsync(
        string keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => new(keyspace == DataKeyspace.Name ? Map : null);

    public ValueTask<ReadResult> ReadAsync(
        string keyspace,
        RangeRead request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            map => map.At(request.Key.Span),
            request,
            (leader, range) => leader.ReadAsync(request with { Generation = range.Generation }),
            isWrite: false,
            timeout
        );

    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        RangeScan request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (request.Reverse)
            throw new NotSupportedException("scans of the simulation go forward");
        return RunAsync(map => map.At(request.Start), request, ScanAsync, isWrite: false, timeout);

        async ValueTask<ScanResult> ScanAsync(RangeLeader leader, RangeDescriptor range)
        {
            var page = await leader.ScanAsync(request with { Generation = range.Generation });
            if (
                page.Failure is not null
                || !page.UncertainAt.IsZero
                || page.ResumeKey is not null
                || range.End is not { } border
            )
                return page;
            return request.End is null || border.AsSpan().SequenceCompareTo(request.End) < 0
                ? page with
                {
                    ResumeKey = border,
                }
                : page;
        }
    }

    public ValueTask<Failure?> RefreshAsync(
        RangeId range,
        RangeRefresh request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            map => map.Find(range),
            "refresh",
            (leader, found) => leader.RefreshAsync(request with { Generation = found.Generation }),
            isWrite: false,
            timeout
        );

    public ValueTask<RangeCommitResult> CommitAsync(RangeId range, RangeCommit request, TimeSpan timeout)
    {
        if (
            request.Others.Length > 0
            && cluster.Profile.Scenario == Scenario.LateDecision
            && IsHeldUp(cluster.RangeOf(range), request)
        )
            return new(RangeCommitResult.Failed(Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer")));

        // Of one that lies in this range alone a refusal leaves no trace, so the network must not repeat it: as with a
        // transaction that comes whole.
        return RunAsync(
            map => map.Find(range),
            request,
            (leader, found) =>
                leader.CommitAsync(request with { Work = request.Work with { Generation = found.Generation } }),
            isWrite: true,
            timeout,
            mayRepeat: request.Others.Length > 0
        );
    }

    public ValueTask<RangeDecision> DecideAsync(RangeId range, RangeDecide request, TimeSpan timeout) =>
        RunAsync(map => map.Find(range), request, (leader, _) => leader.DecideAsync(request), isWrite: true, timeout);

    public ValueTask<PrepareResult> PrepareAsync(RangeId range, RangePrepare request, TimeSpan timeout) =>
        RunAsync(
            map => map.Find(range),
            request,
            (leader, found) =>
                leader.PrepareAsync(request with { Work = request.Work with { Generation = found.Generation } }),
            isWrite: true,
            timeout
        );

    /// <summary>
    /// A transaction that came whole and lies in one range. One that did not commit because of a check leaves no trace,
    /// so the network must not repeat it: nobody but its sender knows of both.
    /// </summary>
    /// <param name="find">Its range; null when it has several by now.</param>
    /// <param name="request">The transaction.</param>
    /// <param name="timeout">The time for it.</param>
    public ValueTask<TransactResult> TransactAsync(
        Func<RangeMap, MappedRange?> find,
        RangeTransact request,
        TimeSpan timeout
    ) =>
        RunAsync(
            find,
            request,
            (leader, range) => leader.TransactAsync(request with { Generation = range.Generation }),
            isWrite: true,
            timeout,
            mayRepeat: false
        );

    public ValueTask<Failure?> ResolveAsync(RangeId range, Resolution[] resolutions, TimeSpan timeout) =>
        RunAsync(
            map => map.Find(range),
            resolutions,
            (leader, _) => leader.ResolveAsync(resolutions),
            isWrite: true,
            timeout
        );

    /// <summary>
    /// What became of a transaction, as ranges say: one that knows, or all, each of which proves that it neither knows
    /// nor ever will.
    /// </summary>
    /// <returns>The commit timestamp, zero for an abort; null when that is not certain yet.</returns>
    public async ValueTask<Timestamp?> FindOutcomeAsync(TransactionId transaction, TimeSpan timeout)
    {
        var isCertain = true;
        foreach (var range in AllRanges())
        {
            var said = await RunAsync<Said>(
                map => map.Find(range),
                $"what became of {transaction}",
                (leader, _) =>
                    new(
                        leader.Decisions.TryFindOutcome(transaction, out var outcome)
                            ? new Said(true, outcome)
                            : new Said(false, null)
                    ),
                isWrite: false,
                timeout
            );
            if (said.Outcome is { } known)
                return known;
            isCertain &= said.CanTell;
        }

        return isCertain ? Timestamp.Zero : null;
    }

    /// <summary>
    /// All ranges, with those that appear while the others are asked. A range that was asked before it was split passes
    /// its answer on to the new one. One that was asked later is in the catalog together with the new one, so the
    /// catalog is read after every answer.
    /// </summary>
    private IEnumerable<RangeId> AllRanges()
    {
        var asked = new HashSet<RangeId>();
        while (
            cluster.Catalog.Map.All.Select(one => one.Descriptor.Id).FirstOrDefault(id => !asked.Contains(id))
                is { Value: not 0 } next
        )
        {
            cluster.Node(process.Name).Hear(cluster.Catalog.Map);
            asked.Add(next);
            yield return next;
        }
    }

    private sealed record Said(bool CanTell, Timestamp? Outcome) : IFailable<Said>
    {
        public Failure? Failure => null;

        public static Said Failed(Failure failure) => new(false, null);
    }

    /// <summary>
    /// What became of a transaction whose coordinator may be lost: as a range says; or nothing, when every range was
    /// made to take nothing of it any more.
    /// </summary>
    /// <returns>The commit timestamp, zero for an abort; null when that is not certain yet.</returns>
    public async ValueTask<Timestamp?> GiveUpAsync(TransactionId transaction, TimeSpan timeout)
    {
        var isCertain = true;
        foreach (var range in AllRanges())
        {
            var fenced = await RunAsync(
                map => map.Find(range),
                $"give {transaction} up",
                (leader, _) => leader.Decisions.FenceAsync(transaction),
                isWrite: true,
                timeout
            );
            if (fenced is { Failure: null, Outcome: { } outcome })
                return outcome;
            isCertain &= fenced is { Failure: null };
        }

        return isCertain ? Timestamp.Zero : null;
    }

    /// <summary>
    /// The request is on its way for longer than anybody waits for it, or than anybody remembers what it is about.
    /// </summary>
    private void HoldUp(SimulatedRange range, RangeCommit request)
    {
        var hold = cluster.Profile.OutlivesMemory
            ? cluster.Profile.Duration - Margin - cluster.World.Elapsed
            : LongestHoldUp * random.NextDouble();
        cluster.World.Schedule(hold, owner: null, () =>
        {
            request = request with { Work = request.Work with { Generation = range.Descriptor.Generation } };
            if (range.Director.Placed is { } node)
                cluster.Network.Tell(process, node.Name, "late decision", () =>
                    _ = node.LeadersOf(range) is [.., var leader]
                        ? leader.CommitAsync(request).AsTask()
                        : Task.CompletedTask
                );
        });
    }

    /// <summary>
    /// The first attempt is on its way, and those that follow are lost. Some coordinators are killed meanwhile: nobody
    /// is left who would abort.
    /// </summary>
    private bool IsHeldUp(SimulatedRange range, RangeCommit request)
    {
        var transaction = request.Work.Transaction;
        if (_isHeldUp.TryGetValue(transaction, out var isHeldUp))
            return isHeldUp;
        isHeldUp = random.Next(8) == 0;
        _isHeldUp.Add(transaction, isHeldUp);
        if (!isHeldUp)
            return false;
        HoldUp(range, request);
        if (random.Next(4) == 0 && cluster.Node(process.Name) is { IsUp: true } node && cluster.AreThingsBreaking)
            cluster.World.Schedule(TimeSpan.Zero, owner: null, () => cluster.Kill(node));
        return true;
    }

    private async ValueTask<T> RunAsync<T>(
        Func<RangeMap, MappedRange?> find,
        object what,
        Func<RangeLeader, RangeDescriptor, ValueTask<T>> ask,
        bool isWrite,
        TimeSpan timeout,
        bool mayRepeat = true
    )
        where T : IFailable<T>?
    {
        var budget = new TimeBudget(time, timeout);
        for (var attempt = 1; ; attempt++)
        {
            if (budget.IsOver)
                return T.Failed(Failure.NotApplied(ErrorCode.Unavailable, "no time is left"));
            if (find(Map) is not { } found)
            {
                // Either the range is newer than this view, or what was sorted by this view must be sorted anew.
                cluster.Node(process.Name).Hear(cluster.Catalog.Map);
                if (find(Map) is null || !await budget.TryPauseAsync(RetryPause))
                    return T.Failed(Failure.NotApplied(ErrorCode.RangeMoved, "this node does not see the range"));
                continue;
            }

            var (range, descriptor) = found;
            var node =
                range.Director.Placed is { } placed && random.Next(10) != 0
                    ? placed
                    : cluster.Nodes.ElementAt(random.Next(cluster.Nodes.Count));
            var answer = await cluster.Network.CallAsync(
                process,
                node.Name,
                new RangeMessage(range.Descriptor.Id, what),
                () => AtLeaderAsync(range, node, leader => ask(leader, descriptor)),
                budget.AtMost(CallPatience),
                isWrite && mayRepeat
            );
            if (answer is null && isWrite)
                return T.Failed(Failure.Unknown(ErrorCode.OutcomeUnknown, $"{node.Name} gave no answer"));
            if (
                answer is not null
                && ((T)answer.Result!)?.Failure
                    is not { Outcome: Outcome.NotApplied, Code: ErrorCode.Unavailable or ErrorCode.RangeMoved }
            )
                return (T)answer.Result!;
            if (cluster.Catalog.Map != Map && random.Next(2) == 0)
                cluster.Node(process.Name).Hear(cluster.Catalog.Map);
            var pause = RetryPause * attempt < LongestPause ? RetryPause * attempt : LongestPause;
            if (!await budget.TryPauseAsync(pause))
                return answer is null
                    ? T.Failed(Failure.NotApplied(ErrorCode.Unavailable, "nobody answers"))
                    : (T)answer.Result!;
        }
    }

    private async ValueTask<RangeAnswer> AtLeaderAsync<T>(
        SimulatedRange range,
        SimulatedNode node,
        Func<RangeLeader, ValueTask<T>> ask
    )
        where T : IFailable<T>?
    {
        var leaders = node.LeadersOf(range);
        return new(
            leaders.Count > 0
                ? await ask(leaders[random.Next(leaders.Count)])
                : T.Failed(Failure.NotApplied(ErrorCode.Unavailable, "no leader here"))
        );
    }
}
