using System.Security.Cryptography;
using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Damage;

/// <summary>
/// Previews and begins giving up. It takes the gaps of the voter that loses least. That voter is sound afterwards, and
/// so can fill the gaps of all others.
/// </summary>
internal sealed class RangeDamage(
    INodes nodes,
    ICatalog catalog,
    MetaRequests requests,
    Elections elections,
    HybridLogicalClock clock,
    TimeProvider time,
    ILogger<DamagedReplicas> logger
) : IRangeDamage
{
    /// <summary>The most gaps of one plan, and the most bytes of their keys and filters.</summary>
    private const int MaxGaps = 1000,
        MaxGapBytes = 2 << 20;

    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ErasingTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(200);

    public async Task<GiveUpPlan> PreviewAsync(RangeId range, CancellationToken cancellationToken) =>
        (await PlanAsync(range, cancellationToken)).Plan;

    public async Task<GiveUpPlan> GiveUpAsync(RangeId range, string plan, CancellationToken cancellationToken)
    {
        var (present, decider) = await PlanAsync(range, cancellationToken);
        if (present.Gaps.Count == 0 || present.Plan != plan)
            throw Failed(
                ErrorCode.PlanOutdated,
                present.Gaps.Count == 0
                    ? $"range {range} has nothing to give up now"
                    : "the damage or the replicas are not those of this plan. Ask for a new preview"
            );
        var id = present.Range.Id;

        // The rows of the catalog come first, so that no crash skips them. A backup that saves the keyspace in full, or
        // the reader of a feed that scans it again, fails at the damaged keys until they are gone.
        if (!SystemNames.HasEntries(present.Range.Keyspace) && !DamageFaults.GiveUpUnnoted)
            await requests.RepeatAsync(
                () => catalog.UpdateAsync(now => GiveUpRow.Next(now, present.Range.Keyspace, clock), cancellationToken),
                cancellationToken
            );

        // The sweep cannot read the damaged rows, so it waits until they are gone.
        if (SystemKeyspaces.HasLeases(present.Range.Keyspace))
            await requests.RepeatAsync(
                () =>
                    catalog.UpdateAsync(
                        now => SweepRow.ForAllKeyspaces(now, nodes.NewId().ToString("N")),
                        cancellationToken
                    ),
                cancellationToken
            );

        // An index would keep the entries of the lost keys. A new build cannot read the damaged rows either.
        if (catalog.Current!.Indexes.Count > 0)
            await requests.RepeatAsync(
                () =>
                    catalog.UpdateAsync(
                        now => IndexRows.Rebuild(now, present.Range.Keyspace, nodes.NewId),
                        cancellationToken
                    ),
                cancellationToken
            );
        if (SystemNames.HasEntries(present.Range.Keyspace))
            return present with { Warnings = ["Nothing is lost: the index of these entries is built anew."] };
        if (await OrderAsync(decider.Node, id, [.. present.Gaps.Select(lost => lost.Gap)]) is { } failure)
            throw new GrainDbException(failure);
        foreach (var lost in present.Gaps)
            DamageLog.GivenUp(logger, id, lost.Gap.Describe());

        var budget = new TimeBudget(time, ErasingTimeout);
        while (await SurveyAsync(id, decider, Lsn.Zero) is not { IsGivingUp: false })
        {
            if (!await budget.TryPauseAsync(Round, cancellationToken))
                return present with
                {
                    Warnings = [.. present.Warnings, $"Node {decider.Node} has not erased them yet. Its log says why."],
                };
        }

        return present;
    }

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));

    private static List<LostGap> TakeFirst(LostGap[] lost)
    {
        var bytes = 0;
        return
        [
            .. lost.Take(MaxGaps)
                .TakeWhile(each =>
                    (bytes += each.Gap.FirstKey.Length + each.Gap.LastKey.Length + each.Gap.Filter.Length) < MaxGapBytes
                ),
        ];
    }

    private static string DigestOf(RangeId range, List<LostGap> lost) =>
        Convert.ToHexStringLower(
            SHA256.HashData([
                .. Encoding.UTF8.GetBytes($"{range} {string.Join(' ', lost.SelectMany(each => each.Reasons))}"),
                .. GiveUpCodec.Encode(lost.ConvertAll(each => each.Gap)),
            ]),
            0,
            8
        );

    private static IEnumerable<string> Warn(RangeDescriptor range, List<LostGap> taken, int all)
    {
        if (taken is [])
            yield break;
        yield return "The keys of these intervals that cannot be read are lost, with their older versions. "
            + "Later writes stay.";
        foreach (var reason in taken.SelectMany(each => each.Reasons).Distinct(StringComparer.Ordinal))
            yield return $"{char.ToUpperInvariant(reason[0])}{reason[1..]}.";
        foreach (var warning in SystemNames.HasEntries(range.Keyspace) ? [] : LossWarnings.OfGivenUpKeys)
            yield return warning;
        if (SystemNames.HasOwnData(range.Keyspace))
            yield return "These are keys of the database itself. Sagas, leases or orders may lose their state.";
        if (taken.Count < all)
            yield return $"This plan has {taken.Count} of {all} intervals. Repeat the command for the others.";
    }

    private async Task<Planned> PlanAsync(RangeId id, CancellationToken cancellationToken)
    {
        var snapshot = await requests.RefreshAsync(cancellationToken);
        if (
            DamagedReplicas.FindUnfilled(snapshot, id) is { } row
            && await SurveyAsync(row.Successor, new(row.Source.Node, row.First), Lsn.Zero) is null
            && await SurveyAsync(row.Holder, row.Source, Lsn.Zero) is { } source
        )
            return Plan(row.Range with { Id = row.Holder }, source.Lost, row.Source);

        var range = snapshot.FindRange(id) ?? throw Failed(ErrorCode.RangeNotFound, $"there is no range {id}");
        if (id == RangeId.Meta || snapshot.FindKeyspace(range.Keyspace)?.Keyspace.Family == KeyspaceFamily.Eventual)
            throw Failed(ErrorCode.InvalidRequest, $"range {id} is no range of a strong keyspace");
        if (snapshot.IsBeingRestored(range.Keyspace))
            throw Failed(ErrorCode.Unavailable, $"range {id} is being restored");
        var voters = await SurveyVotersAsync(range, cancellationToken);

        // The plan's digest names the voter's peers, so a tie must not depend on who has just lagged behind.
        var lost = voters
            .OrderBy(voter => voter.Replica.Node, StringComparer.Ordinal)
            .MinBy(voter => voter.Damage.Lost.Sum(each => each.Gap.Bytes))!
            .Damage.Lost;

        // Another replica may have filled its part of the new range with them.
        if (range.AllReplicas.Skip(1).Any() && Array.Exists(lost, each => !range.Contains(each.Gap.LastKey)))
            throw Failed(ErrorCode.Unavailable, $"range {id} is damaged in keys that an unfinished split gives away");
        return Plan(range, lost, voters.First(voter => voter.Damage.IsLeader).Replica);

        Planned Plan(RangeDescriptor range, LostGap[] lost, ReplicaDescriptor decider)
        {
            var taken = TakeFirst(lost);
            return new(new(DigestOf(range.Id, taken), range, taken, [.. Warn(range, taken, lost.Length)]), decider);
        }
    }

    /// <summary>
    /// The leader, and the voters that have applied as much. Another one may lack what it seems to have.
    /// </summary>
    private async Task<List<Voter>> SurveyVotersAsync(RangeDescriptor range, CancellationToken cancellationToken)
    {
        for (var budget = new TimeBudget(time, LeaderTimeout); ; )
        {
            var voters = await AskAsync(range.Replicas, Lsn.Zero);
            if (voters.Find(voter => voter.Damage.IsLeader)?.Damage.Applied is { } applied)
            {
                var isBehind = voters.ToLookup(voter => voter.Damage.Applied < applied);
                return [.. isBehind[false], .. await AskAsync(isBehind[true].Select(voter => voter.Replica), applied)];
            }

            elections.Demand(range.Id, ElectionReason.Repair);
            if (!await budget.TryPauseAsync(Round, cancellationToken))
                throw Failed(
                    ErrorCode.Unavailable,
                    $"range {range.Id} has no leader. If it has lost its majority, use graindb recover"
                );
        }

        async Task<List<Voter>> AskAsync(IEnumerable<ReplicaDescriptor> replicas, Lsn applied)
        {
            var answers = replicas.Select(async replica =>
                await SurveyAsync(range.Id, replica, applied) is { } damage ? new Voter(replica, damage) : null
            );
            return [.. (await Task.WhenAll(answers).WaitAsync(cancellationToken)).OfType<Voter>()];
        }
    }

    /// <summary>Null without an answer.</summary>
    private async Task<ReplicaDamage?> SurveyAsync(RangeId range, ReplicaDescriptor replica, Lsn applied)
    {
        var node = replica.Node;
        try
        {
            return nodes.IsUp(node)
                ? await nodes.UnlessSilentAsync(node, nodes.SurveyDamageAsync(node, range, replica.Id, applied))
                : null;
        }
        catch (Exception exception) when (!OutOfMemory.IsCause(exception))
        {
            return null;
        }
    }

    private async Task<Failure?> OrderAsync(string node, RangeId range, KeyGap[] gaps)
    {
        try
        {
            return await nodes.GiveUpAsync(node, range, gaps);
        }
        catch (Exception exception) when (!OutOfMemory.IsCause(exception))
        {
            return Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                $"node {node} did not respond. A new preview tells what is left ({exception.AsDetail()})"
            );
        }
    }

    /// <param name="Plan">The preview.</param>
    /// <param name="Decider">The replica whose node carries it out.</param>
    private sealed record Planned(GiveUpPlan Plan, ReplicaDescriptor Decider);

    private sealed record Voter(ReplicaDescriptor Replica, ReplicaDamage Damage);
}
