using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// One round that forgets tombstones. It is led by a replica that was just compared with all others. (1) Every replica
/// notes what it has. (2) The leader is compared with each of them, and then with each of them again: now every replica
/// has what any had in (1). (3) Every replica enters a new epoch: everything that is read from now on, and sent with
/// that epoch, shows those tombstones. (4) Where hints count for writes, every node that may keep hints closes those of
/// older epochs and has none outstanding. (5) Every replica refuses states of older epochs from now on, and forgets the
/// tombstones that it had noted in (1).
/// <para>
/// Anything that fails ends the round before (5), and nothing is forgotten. A replica that fails in (5) keeps its
/// tombstones and gives them back to the others, which does no harm; a later round finds them again. What is under way
/// in messages, hints and repairs from before (3) carries an older epoch, so none of it can bring back what it did not
/// know to be deleted. A configuration that changes meanwhile, and a replica that restarts, end the round as well.
/// </para>
/// </summary>
internal sealed class TombstoneRound
{
    private readonly EventualReplica _replica;
    private readonly IEventualTransport _transport;
    private readonly PartitionRepair _repair;
    private readonly PartitionConfiguration _configuration;
    private readonly Guid _id;
    private readonly Dictionary<Guid, Lsn> _marks = [];

    /// <summary>Prepares a round.</summary>
    /// <param name="replica">The leader's replica.</param>
    /// <param name="transport">The way to the others.</param>
    /// <param name="repair">Compares the leader's replica.</param>
    /// <param name="configuration">Who holds the partition.</param>
    /// <param name="id">A name that no round ever had.</param>
    public TombstoneRound(
        EventualReplica replica,
        IEventualTransport transport,
        PartitionRepair repair,
        PartitionConfiguration configuration,
        Guid id
    )
    {
        _replica = replica;
        _transport = transport;
        _repair = repair;
        _configuration = configuration;
        _id = id;
    }

    /// <summary>The first reason why the round ended early, also at only one replica; null if it did not.</summary>
    internal string? Problem { get; private set; }

    /// <summary>Carries it out.</summary>
    /// <param name="notAfter">Keys that were deleted or expired later stay.</param>
    /// <param name="hintKeepers">
    /// Nodes that may keep hints, where hints count for writes; empty where they do not.
    /// </param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <returns>How many keys all replicas forgot; null when the round ended before that.</returns>
    /// <exception cref="OperationCanceledException">The caller gave up.</exception>
    public async Task<int?> RunAsync(
        Timestamp notAfter,
        IReadOnlyList<string> hintKeepers,
        CancellationToken cancellationToken
    )
    {
        var early = EventualFaults.CollectEarly;
        if (_configuration.IsJoint)
            return null;

        // Before the replicas note their tombstones, so that all note the same. One that learned of a deletion later
        // would give it back to the others.
        if (!early && !await CompareAllAsync(cancellationToken))
            return null;
        var begun = await StepAllAsync(RoundStep.Begin, epoch: 0, notAfter);
        if (begun.Contains(null) && !early)
            return null;
        foreach (var (member, answer) in _configuration.Members.Zip(begun))
            _marks[member.Id] = answer?.Mark ?? Lsn.Zero;
        var epoch = begun.Max(answer => answer?.Epoch ?? 0) + 1;
        if (!early && !await CompareAllAsync(cancellationToken))
            return null;
        if ((await StepAllAsync(RoundStep.Enter, epoch, notAfter)).Contains(null) && !early)
            return null;
        foreach (var node in hintKeepers)
        {
            if (
                await _transport.CloseHintsAsync(node, new(_replica.Partition, epoch))
                    is not { IsClosed: true, Outstanding: 0 }
                && !early
            )
            {
                Problem ??= $"node {node} may still have older hints";
                return null;
            }
        }

        return await CollectAsync(epoch, notAfter, cancellationToken);
    }

    private async Task<bool> CompareAllAsync(CancellationToken cancellationToken)
    {
        for (var pass = 0; pass < 2; pass++)
        {
            foreach (var member in _configuration.Members.Where(member => member.Id != _replica.Id))
            {
                var report = await _repair.ExchangeAsync(member, _configuration, cancellationToken);
                if (report.IsComplete)
                    continue;
                Problem ??= $"the comparison with node {member.Node} ended: {report.Problem}";
                return false;
            }
        }

        return true;
    }

    private async Task<int> CollectAsync(long epoch, Timestamp notAfter, CancellationToken cancellationToken)
    {
        var forgotten = 0;
        List<ReplicaDescriptor> left = [.. _configuration.Members];
        while (left.Count > 0)
        {
            cancellationToken.ThrowIfCancellationRequested();
            foreach (var member in left.ToList())
            {
                var answer = await StepAsync(member, RoundStep.Collect, epoch, notAfter);
                forgotten += answer?.Forgotten ?? 0;
                if (answer is null or { IsComplete: true })
                    left.Remove(member);
            }
        }

        return forgotten;
    }

    private Task<RoundAnswer?[]> StepAllAsync(RoundStep step, long epoch, Timestamp notAfter) =>
        Task.WhenAll(_configuration.Members.Select(member => StepAsync(member, step, epoch, notAfter)).ToList());

    private async Task<RoundAnswer?> StepAsync(ReplicaDescriptor member, RoundStep step, long epoch, Timestamp notAfter)
    {
        var request = new RoundRequest(member.Id, _configuration.Version, _id, step, epoch, notAfter)
        {
            Mark = _marks.GetValueOrDefault(member.Id),
        };
        var answer =
            member.Id == _replica.Id
                ? await _replica.StepAsync(request)
                : await _transport.StepAsync(_replica.Partition, member, request);
        if (answer is { Outcome: EventualOutcome.Done })
            return answer;
        Problem ??=
            $"step {step} failed on node {member.Node}: "
            + (answer?.Detail ?? answer?.Outcome.ToString() ?? "no response");
        return null;
    }
}
