using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Jobs.Recovery;

/// <summary>
/// Decides from the catalog and the nodes' answers which ranges a recovery replaces, and from what. Pure.
/// </summary>
/// <param name="snapshot">The catalog.</param>
/// <param name="request">What the operator calls lost.</param>
/// <param name="reports">Those of all members that are up.</param>
internal sealed class RecoveryPlan(
    CatalogSnapshot snapshot,
    RecoveryRequest request,
    IReadOnlyDictionary<string, NodeReport> reports
)
{
    private const string PartialMark = "00000";

    /// <summary>The most ranges that a warning names. It is stored in the operation's row.</summary>
    private const int MaxNamed = 20;

    private readonly ILookup<RangeId, (string Node, ReplicaReport Report)> _replicas = reports
        .SelectMany(node => node.Value.Replicas, (node, report) => (Node: node.Key, Report: report))
        .ToLookup(each => each.Report.Range);

    public IEnumerable<string> LiveNodes => reports.Keys;

    /// <summary>
    /// The ranges that may have lost voters, or whose row may be outdated. Only their logs can tell more.
    /// <para>
    /// A plan takes them in this order. The parts of splits, and ranges of which nothing seems to remain, come first:
    /// they may need the replica of another range, which is deleted after its own recovery. Those that seem sound come
    /// last, because each plan would open them again.
    /// </para>
    /// </summary>
    public IEnumerable<RangeDescriptor> Doubtful =>
        snapshot
            .Ranges.Where(range =>
                range.Id != RangeId.Meta
                && (request.Keyspace ?? range.Keyspace) == range.Keyspace
                && snapshot.FindKeyspace(range.Keyspace) is { MayBeLed: true, Keyspace.Family: KeyspaceFamily.Strong }
                && !WillBeFilled(range)
                && (
                    snapshot.FindMove(range.Id) is not null
                    || snapshot.Catalog.SkippedFrom is not null
                    // Before it is opened, a replica does not report that its files are damaged or its vote is lost.
                    || range.Replicas.Count(voter => IsIdle(range.Id, voter)) * 2 >= range.Replicas.Length
                    || !range.Replicas.All(voter => Has(range.Id, voter))
                )
            )
            .OrderBy(range => (Urgency(range), range.Id.Value));

    /// <summary>Whether an eventual partition has no majority on the live nodes.</summary>
    public bool StarvesPartitions =>
        snapshot.Ranges.Any(range =>
            snapshot.FindActive(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Eventual }
            && range.Nodes.Count(reports.ContainsKey) * 2 <= range.Replicas.Length
        );

    public static string DigestOf(IEnumerable<string> facts) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', facts)))[..8]);

    public static string DigestOf(IEnumerable<StrandedRange> ranges) =>
        DigestOf(
            ranges.Select(each =>
                $"{each.Range.Id} {each.Range.Generation} {string.Join(',', each.Lost)} "
                + $"{each.Source?.Replica} {each.Source?.Epoch} {each.Source?.Lsn}"
            )
        );

    /// <summary>
    /// The plan of a preview that has ended after so many ranges. It names their number, so that its confirmation ends
    /// there too, however fast it finds them.
    /// </summary>
    public static string DigestOfFirst(int count, IEnumerable<StrandedRange> ranges) =>
        $"{PartialMark}{count:x3}{DigestOf(ranges)[..8]}";

    /// <summary>The number in a <see cref="DigestOfFirst"/>; null for the plan of all ranges.</summary>
    public static int? CountOf(string plan) =>
        plan.Length > 8
        && plan.StartsWith(PartialMark, StringComparison.Ordinal)
        && int.TryParse(plan.AsSpan(PartialMark.Length, 3), NumberStyles.HexNumber, null, out var count)
        && count > 0
            ? count
            : null;

    /// <summary>Whether the live nodes report a majority of a range's voters.</summary>
    public bool SeemsSound(RangeDescriptor range) =>
        range.Replicas.Count(voter => Has(range.Id, voter)) * 2 > range.Replicas.Length;

    /// <summary>The live nodes that have a replica of a range.</summary>
    public IEnumerable<string> HoldersOf(RangeId range) => _replicas[range].Select(each => each.Node);

    /// <summary>Those of some ranges that cannot elect a leader, each with its newest replica.</summary>
    /// <param name="ranges">The next of <see cref="Doubtful"/>.</param>
    /// <param name="remains">What their replicas have answered.</param>
    /// <param name="earlier">The result for the ranges before them.</param>
    /// <exception cref="GrainDbException">A node that is down may have a newer one.</exception>
    public List<StrandedRange> FindStranded(
        IEnumerable<RangeDescriptor> ranges,
        ILookup<RangeId, ReplicaRemains> remains,
        IEnumerable<StrandedRange> earlier
    )
    {
        var stranded = new List<StrandedRange>();
        foreach (var range in ranges)
        {
            var source = Newest(remains[range.Id]);
            var voters = source?.Configuration is { Voters: [_, ..] } logged ? logged : new(range.Replicas, []);

            // The lower part of a split has the lower id, and fills the upper part unless it is stranded.
            var willBeFilled =
                snapshot.FindSplitInto(range.Id) is { } split
                && earlier.Concat(stranded).All(each => each.Range.Id != split.Range);
            bool Remains(ReplicaDescriptor voter) =>
                MayReturn(voter.Node)
                || remains[range.Id].Any(each => each.Replica == voter && (each.CanVote || willBeFilled));
            bool IsMajority(ReplicaDescriptor[] set) => set is [] || set.Count(Remains) * 2 > set.Length;

            // Only a voter that the row names can campaign, and none after a split that a recovered catalog has lost.
            var isOutdated = source?.Generation > range.Generation && snapshot.FindSplit(range.Id) is null;
            if (
                !isOutdated
                && IsMajority(voters.Voters)
                && IsMajority(voters.Outgoing)
                && voters.Members.Intersect(range.Replicas).Any(Remains)
            )
                continue;
            if (voters.Members.Union(range.AllReplicas).FirstOrDefault(each => MayReturn(each.Node)) is { } down)
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"node {down.Node} is down, and may have the newest replica of range {range.Id}; "
                            + "start it, or name it as lost"
                    )
                );
            stranded.Add(new(range, [.. voters.Members.Where(voter => !Remains(voter))], source));
        }

        return stranded;
    }

    /// <inheritdoc cref="StrandedPartitions.Find"/>
    public List<StrandedRange> FindStrandedPartitions() =>
        new StrandedPartitions(snapshot, _replicas, MayReturn).Find(request.Keyspace);

    /// <summary>
    /// The ranges whose replicas may have the keys of one without a source: those that it was split off, those that it
    /// succeeds, and the next one, to which a lost catalog may have given its interval. None of them will serve again.
    /// </summary>
    public IEnumerable<RangeId> FindAncestors(RangeDescriptor range, IEnumerable<StrandedRange> stranded) =>
        stranded
            .Select(each => each.Range.Id)
            .Intersect(FindSplitAncestors(range))
            .Union(
                snapshot
                    .Successions.Where(row => snapshot.FindSuccessor(row.Successor)?.Id == range.Id)
                    .Select(row => row.Holder)
            )
            .Union(FindTaker(range, stranded));

    /// <summary>
    /// The next range, if a lost catalog may have given it a range's interval. Keys that it has there were written
    /// after that range was sealed, so they count even if the range has a source. A range that is younger than the
    /// catalog's recovery has served the interval since, and may have deleted them.
    /// </summary>
    public IEnumerable<RangeId> FindTaker(RangeDescriptor range, IEnumerable<StrandedRange> stranded) =>
        MayHaveBeenMerged(range)
            ? stranded
                .Where(each => each.Source is not null && each.Range.Keyspace == range.Keyspace)
                .Select(each => each.Range)
                .Where(other => RuleCuts.KeyOrder.Compare(other.Start, range.Start) > 0)
                .OrderBy(other => other.Start, RuleCuts.KeyOrder)
                .Take(1)
                .Select(other => other.Id)
            : [];

    /// <summary>
    /// Names the next ranges that <see cref="FindTaker"/> cannot ask, because the plan does not replace them.
    /// </summary>
    public IEnumerable<string> WarnOfHiddenKeys(IReadOnlyList<StrandedRange> stranded)
    {
        var takers = stranded
            .Select(each => each.Range)
            .Where(MayHaveBeenMerged)
            .Select(range => snapshot.FindKeyspace(range.Keyspace)!.Find(range.End!).Id)
            .Except(stranded.Select(each => each.Range.Id))
            .ToList();
        if (takers is [])
            yield break;
        var more = takers.Count > MaxNamed ? $" and {takers.Count - MaxNamed} more" : "";
        yield return "If a range of this plan was empty, the lost part of the catalog may have merged it into the next "
            + "range. Keys that were written into its interval after that are not recovered, and stay hidden there. "
            + $"These next ranges are not in this plan: {string.Join(", ", takers.Take(MaxNamed))}{more}.";
    }

    /// <summary>The ranges that a range may have been split off, directly or through others.</summary>
    public IEnumerable<RangeId> FindSplitAncestors(RangeDescriptor range) =>
        FindSplitAncestors(range, snapshot.FindKeyspace(range.Keyspace)!.Ranges);

    /// <summary>
    /// A split gives its upper part a new id, and raises the generation of its lower part. So an ancestor lies below,
    /// has left its first generation, and is older than the range. It is also older than all ranges between the two:
    /// ranges never change their order, so it cannot have had keys beyond one that existed before it.
    /// </summary>
    /// <param name="all">The ranges of its keyspace, in the order of their keys.</param>
    internal static IEnumerable<RangeId> FindSplitAncestors(RangeDescriptor range, IReadOnlyList<RangeDescriptor> all)
    {
        var oldest = range.Id.Value;
        foreach (var below in all.TakeWhile(other => other.Id != range.Id).Reverse())
        {
            if (below.Id.Value > oldest)
                continue;
            oldest = below.Id.Value;
            if (below.Generation > 1)
                yield return below.Id;
        }
    }

    /// <summary>Whether a live node still leads it. A candidate reports that role too, but no epoch.</summary>
    public bool IsStillLed(StrandedRange range) =>
        _replicas[range.Range.Id].Any(each => each.Report is { Role: ReplicaRole.Leader, Epoch.Value: > 0 })
        && !ControlFaults.PreviewAtOnce;

    /// <summary>Whether the voters on lost nodes are a majority.</summary>
    public bool MayStillServe(StrandedRange range) =>
        range.Range.Replicas.Count(voter => !reports.ContainsKey(voter.Node)) * 2 > range.Range.Replicas.Length;

    /// <summary>The one write of the catalog that replaces the ranges.</summary>
    public (CatalogRow Catalog, List<MetaChange> Rows) Switch(
        OperationRow operation,
        List<StrandedRange> stranded,
        Timestamp switchedAt,
        Func<Guid> newId
    )
    {
        var next = snapshot.Catalog.NextRangeId;
        var successions = stranded.ConvertAll(each => Succeed(each, operation.Id, new(next++), newId()));
        var region = snapshot.RegionOf(successions[0].Source.Node)!;
        var upTo = successions.Min(row => row.KeptUpTo)!.Value;
        var failover = new FailoverRow(operation.Id, region, region, upTo, switchedAt, [], []);
        var rows = SuccessionRows.Begin(snapshot, operation, failover, stranded.ConvertAll(each => each.Range), same =>
            same
        );
        rows.AddRange(
            successions.SelectMany(row => SuccessionRows.Replace(row, FindEarlierCopies(row.Range), TargetOf(row)))
        );
        rows.Add(BalancerRow.WithLost(snapshot, [.. snapshot.Lost.Union(request.LostNodes)]));
        return (snapshot.Catalog with { NextRangeId = next }, rows);
    }

    /// <summary>
    /// The highest epoch, then the longest log. A voter without records belongs to a range that it never saw led.
    /// </summary>
    private static ReplicaRemains? Newest(IEnumerable<ReplicaRemains> remains) =>
        remains
            .Where(each => each.Lsn > Lsn.Zero || (each.CanVote && each.Configuration.Contains(each.Replica.Id)))
            .OrderBy(each => each.Replica.Node, StringComparer.Ordinal)
            .MaxBy(each => ControlFaults.AnySource ? default : (each.Epoch.Value, each.Lsn.Value));

    private SuccessionRow Succeed(StrandedRange stranded, string operation, RangeId successor, Guid first)
    {
        var (range, _, source) = stranded;
        var node = source?.Replica.Node
            ?? LiveIn(snapshot.RuleOf(range)?.Home, range)
                .Concat(snapshot.Regions.SelectMany(region => LiveIn(region, range)))
                .Concat(LiveNodes)
                .First();
        var origin = source?.Replica ?? new(node, Guid.Parse(reports[node].Incarnation));
        return new(range, operation, successor, origin, source?.Lsn ?? Lsn.Zero, first)
        {
            SplitOff = source?.Holder == range.Id ? null : source?.Holder,
            KeptUpTo = Timestamp.Later(stranded.Content?.UpTo ?? source?.Last ?? default, KeyspaceOf(range).CreatedAt),
            IsEmpty = source is null,
        };
    }

    /// <summary>What other regions have of a range stays until its successor has readers there.</summary>
    private EarlierCopy[]? FindEarlierCopies(RangeDescriptor range) =>
        (range.Readers ?? [])
            .Select(reader => new EarlierCopy(range.Id, reader))
            .Concat(range.EarlierCopies ?? [])
            .Where(copy => Has(copy.Range, copy.Replica))
            .ToArray()
            is [_, ..] copies
            ? copies
            : null;

    /// <summary>Copies nearby come first. The balancer applies the keyspace's rules afterwards.</summary>
    private string[] TargetOf(SuccessionRow row) =>
        [
            .. LiveIn(snapshot.RegionOf(row.Source.Node), row.Range)
                .OrderByDescending(node => node == row.Source.Node)
                .Take(KeyspaceOf(row.Range).ReplicationFactor)
                .DefaultIfEmpty(row.Source.Node),
        ];

    private IEnumerable<string> LiveIn(string? region, RangeDescriptor range) =>
        snapshot.Rings.GetValueOrDefault(region ?? "") is { } ring
            ? SuccessionRows.InRingOrder(ring, KeyspaceOf(range), range).Where(reports.ContainsKey)
            : [];

    private KeyspaceDescriptor KeyspaceOf(RangeDescriptor range) => snapshot.FindKeyspace(range.Keyspace)!.Keyspace;

    private int Urgency(RangeDescriptor range) =>
        (snapshot.FindSplit(range.Id) ?? snapshot.FindSplitInto(range.Id)) is not null
        || !range.Replicas.Any(voter => Has(range.Id, voter))
            ? 0
        : SeemsSound(range) ? 2
        : 1;

    private bool MayHaveBeenMerged(RangeDescriptor range) =>
        snapshot.Catalog.SkippedFrom is [.., var skipped]
        && range.Id.Value < skipped
        && range is { Start: [_, ..], End: { } end }
        && !MergeRules.IsPermanentStart(snapshot.FindKeyspace(range.Keyspace)!.Keyspace, end);

    private bool MayReturn(string node) =>
        !reports.ContainsKey(node)
        && !request.LostNodes.Contains(node)
        && snapshot.FindNode(node) is { State: not NodeState.Removed };

    private bool IsIdle(RangeId range, ReplicaDescriptor replica) =>
        _replicas[range].Any(each => each.Report.Replica == replica.Id && each.Report.State == ReplicaState.Idle);

    private bool Has(RangeId range, ReplicaDescriptor replica) =>
        _replicas[range]
            .Any(each =>
                each.Report.Replica == replica.Id
                && each.Report.State is not (ReplicaState.Broken or ReplicaState.Recovering)
            );

    /// <summary>
    /// Whether the range is a successor whose first voter is unfilled or not created yet, and whose node still has what
    /// fills that voter.
    /// </summary>
    private bool WillBeFilled(RangeDescriptor range) =>
        range.Replicas is [var only]
        && _replicas[range.Id].All(each => each.Node == only.Node && each.Report.IsUnfilled)
        && snapshot.Successions.FirstOrDefault(row => row.First == only.Id) is { } row
        && HasSource(row);

    /// <summary>A source needs no vote, but all the records that its plan has counted.</summary>
    private bool HasSource(SuccessionRow row)
    {
        if (row.IsEmpty)
            return reports.GetValueOrDefault(row.Source.Node)?.Incarnation == row.Source.Id.ToString();
        return _replicas[row.Holder]
            .Select(each => each.Report)
            .Where(report => report.Replica == row.Source.Id && report.State != ReplicaState.Broken)
            .Any(report => report.Keys < 0 || report.Lsn >= row.Applied); // a closed replica reports no keys and no LSN
    }
}
