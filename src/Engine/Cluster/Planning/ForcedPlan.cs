using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Planning;

/// <summary>
/// Decides from one view of the catalog which ranges a forced failover replaces, and which rows do that. Pure.
/// </summary>
internal sealed class ForcedPlan
{
    /// <summary>Keyspaces that a warning names.</summary>
    private const int MaxNamed = 10;

    private readonly CatalogSnapshot _snapshot;
    private readonly FailoverRequest _request;
    private readonly HashSet<long> _leftOut;

    /// <summary>The strong ranges of all keyspaces that have no majority without the region.</summary>
    private readonly List<RangeDescriptor> _stranded;

    /// <exception cref="GrainDbException">The region cannot be failed over like this.</exception>
    public ForcedPlan(CatalogSnapshot snapshot, FailoverRequest request)
    {
        (_snapshot, _request) = (snapshot, request);
        _leftOut = [.. request.LeaveOut ?? []];
        if (CheckRequest() is { } refusal)
            throw new GrainDbException(refusal);
        _stranded =
        [
            .. snapshot
                .Ranges.Where(range =>
                    snapshot.FindActive(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong }
                    && IsStranded(range)
                    && !SystemNames.HasEntries(range.Keyspace) // they are built anew, and must not lower the cut
                )
                .OrderBy(range => range.Id.Value),
        ];
        Ranges = [.. _stranded.Where(range => request.Keyspace is null || range.Keyspace == request.Keyspace)];
    }

    /// <summary>The ranges that the operator wants to fail over.</summary>
    public IReadOnlyList<RangeDescriptor> Ranges { get; }

    /// <summary>Readers from which the successors of their own ranges may begin.</summary>
    public IEnumerable<(RangeId Range, ReplicaDescriptor Reader)> Readers =>
        Ranges
            .Where(IsTaken)
            .SelectMany(
                range => (range.Readers ?? []).Where(reader => !IsInOldHome(reader.Node)),
                (range, reader) => (range.Id, reader)
            );

    /// <summary>
    /// Those of <see cref="Readers"/> that are earlier copies of a range that was split off, so that its successor may
    /// begin from them too.
    /// </summary>
    public IEnumerable<(RangeDescriptor Part, ReplicaDescriptor Reader)> PartReaders
    {
        get
        {
            var readers = Readers.ToHashSet();
            return Ranges
                .Where(IsTaken)
                .SelectMany(
                    range => (range.EarlierCopies ?? []).Where(copy => readers.Contains((copy.Range, copy.Replica))),
                    (range, copy) => (range, copy.Replica)
                );
        }
    }

    /// <summary>The range that has a source as its replica.</summary>
    public RangeId HolderOf(ReaderSnapshots source) =>
        _snapshot.FindRange(source.Range)!.EarlierCopies?.FirstOrDefault(copy => copy.Replica == source.Reader)?.Range
        ?? source.Range;

    /// <summary>Whether the region still has nodes. No other region can tell whether they run.</summary>
    public bool MayStillServe => _snapshot.Members.Any(member => member.Region == _request.Region);

    public bool IsInNewHome(string node) => _snapshot.RegionOf(node) == _request.To;

    public bool IsInOldHome(string node) => _snapshot.RegionOf(node) == _request.Region;

    /// <summary>The ranges that stay as they are, because they have no source.</summary>
    public IReadOnlyList<RangeDescriptor> FindLeft(IEnumerable<ReaderSnapshots> sources) =>
        [.. Ranges.ExceptBy(sources.Select(source => source.Range), range => range.Id)];

    /// <summary>
    /// The ranges without a source that the operator has not agreed to leave out. One that is not meant to have a
    /// reader needs no agreement, unless it is being split off one that is failed over.
    /// </summary>
    public IReadOnlyList<RangeDescriptor> FindMissed(IEnumerable<ReaderSnapshots> sources) =>
        [
            .. FindLeft(sources)
                .Where(range =>
                    !_leftOut.Contains(range.Id.Value)
                    && (
                        ShouldHaveReader(range)
                        || sources.Any(source => source.Range == _snapshot.FindSplitInto(range.Id)?.Range)
                    )
                ),
        ];

    /// <summary>
    /// Returns a keyspace for which the timestamp belongs to the time before its last failover; null if there is none.
    /// A range that this failover left out may have nothing newer, so it is refused only the timestamp that was already
    /// used.
    /// </summary>
    /// <param name="upTo">The timestamp.</param>
    /// <param name="continues">Whether earlier writes of the catalog have carried out a part of this request.</param>
    public string? FindFailedOverSince(Timestamp upTo, bool continues = false)
    {
        var firstIds = _snapshot
            .Successions.GroupBy(
                succession => succession.Failover,
                succession => succession.Successor.Value,
                StringComparer.Ordinal
            )
            .ToDictionary(ids => ids.Key, ids => ids.Min(), StringComparer.Ordinal);
        return Ranges
            .FirstOrDefault(range =>
                !_leftOut.Contains(range.Id.Value)
                && _snapshot
                    .FindKeyspace(range.Keyspace)!
                    .Failovers.Any(failover =>
                        upTo == failover.UpTo
                            ? !continues || (failover.Region, failover.To) != (_request.Region, _request.To)
                            : upTo <= failover.SwitchedAt && range.Id.Value >= firstIds.GetValueOrDefault(failover.Id)
                    )
            )
            ?.Keyspace;
    }

    /// <summary>Tells what the failover leaves undone.</summary>
    public IEnumerable<string> FindWarnings(IReadOnlyList<ReaderSnapshots> sources)
    {
        if (FindLeft(sources) is [_, ..] left)
        {
            yield return "Ranges that are in leaveOut, are being split with one of those, "
                + "or have no reader that can serve the timestamp, are not failed over. "
                + $"They are unavailable until {_request.Region} is back: {left.Count} of {Name(left)}.";
        }

        if (_stranded.Count > sources.Count)
        {
            yield return $"Transactions between the failed-over ranges and those that stay in {_request.Region} "
                + "can be torn. The list of torn transactions cannot name them.";
            yield return $"Keys in other homes stay locked until {_request.Region} is back, "
                + "if a range that stays there decides their open transaction.";
        }

        var eventual = _snapshot
            .Ranges.Where(range =>
                _snapshot.FindActive(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Eventual }
                && range.Nodes.All(IsInOldHome)
            )
            .ToList();
        if (_request.Keyspace is null && eventual.Count > 0)
            yield return $"Eventual keyspaces that are only in {_request.Region} are unavailable until it is back: "
                + $"{Name(eventual)}.";
        if (
            sources.Any(source =>
                _snapshot.FindRange(source.Range)!.Keyspace.StartsWith(SystemKeyspaces.Sagas, StringComparison.Ordinal)
            )
        )
            yield return "Sagas that were under way wait for an operator.";
    }

    /// <summary>
    /// The sources that the next write of the catalog takes. The parts of splits come first, so that they stay
    /// together: one may begin from the other's reader, which then stops.
    /// </summary>
    public IReadOnlyList<ReaderSnapshots> TakeFirst(IReadOnlyList<ReaderSnapshots> sources, int most)
    {
        var parts = PartReaders
            .SelectMany(found => found.Part.EarlierCopies!.Select(copy => copy.Range).Append(found.Part.Id))
            .Concat(_snapshot.Splits.SelectMany(split => (RangeId[])[split.Range, split.New.Id]))
            .ToHashSet();
        var ordered = sources.OrderBy(source => !parts.Contains(source.Range)).ToList();
        var count = SuccessionRows.CountFitting(ordered.Select(source => _snapshot.FindRange(source.Range)!), most);
        return [.. ordered.Take(count).OrderBy(source => source.Range.Value)];
    }

    /// <summary>Returns the write of the catalog that replaces the ranges.</summary>
    /// <param name="operation">The new operation.</param>
    /// <param name="sources">One reader for each range that gets a successor.</param>
    /// <param name="upTo">The timestamp of the cut.</param>
    /// <param name="switchedAt">The successors begin above it.</param>
    /// <param name="isLive">Whether a node is up.</param>
    /// <param name="newId">Draws the id of a replica.</param>
    public (CatalogRow Catalog, List<MetaChange> Rows) Switch(
        OperationRow operation,
        IReadOnlyList<ReaderSnapshots> sources,
        Timestamp upTo,
        Timestamp switchedAt,
        Func<string, bool> isLive,
        Func<Guid> newId
    )
    {
        var replaced = sources.Select(source => _snapshot.FindRange(source.Range)!).ToList();
        var failover = new FailoverRow(operation.Id, _request.Region, _request.To, upTo, switchedAt, [], []);
        var rows = SuccessionRows.Begin(_snapshot, operation, failover, replaced, Rehome);
        var next = _snapshot.Catalog.NextRangeId;
        foreach (var (source, range) in sources.Zip(replaced))
        {
            var holder = HolderOf(source);
            var row = new SuccessionRow(range, operation.Id, new(next++), source.Reader, source.Applied, newId())
            {
                SplitOff = holder == range.Id ? null : holder,
            };
            rows.AddRange(SuccessionRows.Replace(row, FindEarlierCopies(range), TargetOf(row, isLive)));
        }

        return (_snapshot.Catalog with { NextRangeId = next }, rows);
    }

    private static string Name(IEnumerable<RangeDescriptor> ranges)
    {
        var names = ranges
            .Select(range => range.Keyspace)
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal)
            .ToList();
        return string.Join(", ", names.Take(MaxNamed)) + (names.Count > MaxNamed ? ", …" : "");
    }

    private static Failure Invalid(string detail) => Failure.NotApplied(ErrorCode.InvalidRequest, detail);

    private Failure? CheckRequest()
    {
        var (region, to, keyspace) = _request;
        if (!_snapshot.Regions.Contains(region, StringComparer.Ordinal))
            return Failure.NotApplied(
                ErrorCode.RegionNotFound,
                $"there is no such region; the database has {string.Join(", ", _snapshot.Regions)}"
            );
        if (to == region || !_snapshot.Rings.ContainsKey(to))
            return Invalid(
                "to must be another region that holds data; these do: "
                    + $"{string.Join(", ", _snapshot.Regions.Where(_snapshot.Rings.ContainsKey))}"
            );
        if (keyspace is not null && _snapshot.FindActive(keyspace) is null)
            return Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");
        if (IsStranded(_snapshot.FindRange(RangeId.Meta)!))
            return Invalid(
                $"region {region} cannot be failed over by force: the catalog has no majority without it. "
                    + $"That needs a third region or a witness, added while {region} responds"
            );
        return null;
    }

    /// <summary>
    /// A range that is being split goes only together with its upper part, whose replicas it may still have to fill.
    /// </summary>
    private bool IsTaken(RangeDescriptor range) =>
        !_leftOut.Contains(range.Id.Value)
        && (_snapshot.FindSplit(range.Id) ?? _snapshot.FindSplitInto(range.Id)) switch
        {
            { IsDivided: true, New.Id: var upper } => !_leftOut.Contains(upper.Value)
                && Ranges.Any(other => other.Id == upper),
            _ => true,
        };

    /// <summary>What the other regions have of a range stays until its successor has copies there.</summary>
    private EarlierCopy[] FindEarlierCopies(RangeDescriptor range) =>
        [
            .. (range.EarlierCopies ?? [])
                .Concat(range.AllReplicas.Select(replica => new EarlierCopy(range.Id, replica)))
                .Where(copy => !IsInOldHome(copy.Replica.Node)),
        ];

    private bool ShouldHaveReader(RangeDescriptor range) =>
        (range.Readers ?? []).Any(reader => !IsInOldHome(reader.Node))
        || (_snapshot.RuleOf(range) is { } rule && rule.Readers.Any(region => region != _request.Region));

    private bool IsStranded(RangeDescriptor range) =>
        range.Nodes.Count(node => !IsInOldHome(node)) <= range.Replicas.Length / 2;

    /// <summary>The old home becomes a reader.</summary>
    private KeyspaceDescriptor Rehome(KeyspaceDescriptor keyspace)
    {
        HomeRule Move(HomeRule rule) =>
            rule.Home == _request.Region && rule.Survive == Survival.Node
                ? rule with
                {
                    Home = _request.To,
                    Readers = [.. rule.Readers.Where(reader => reader != _request.To), _request.Region],
                }
                : rule;
        var regions = keyspace.Regions ?? new KeyspaceRegions { Home = _request.Region };
        var rest = Move(new HomeRule("", regions.Home!) { Survive = regions.Survive, Readers = regions.Readers });
        return keyspace with
        {
            Regions = regions with
            {
                Home = rest.Home,
                Readers = rest.Readers,
                Rules = [.. regions.Rules.Select(Move)],
            },
        };
    }

    /// <summary>Live nodes of the new home come first, and among them the first voter, which needs no copy.</summary>
    private string[] TargetOf(SuccessionRow row, Func<string, bool> isLive)
    {
        var keyspace = _snapshot.FindKeyspace(row.Range.Keyspace)!.Keyspace;
        var nodes = SuccessionRows.InRingOrder(_snapshot.Rings[_request.To], keyspace, row.Range);
        return
        [
            .. nodes
                .OrderByDescending(name => (isLive(name), name == row.Source.Node))
                .Take(keyspace.ReplicationFactor),
        ];
    }
}
