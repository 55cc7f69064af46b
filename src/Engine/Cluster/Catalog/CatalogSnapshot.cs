using System.Collections.Frozen;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Catalog;

/// <summary>An immutable view of the catalog at one version.</summary>
internal sealed class CatalogSnapshot
{
    private readonly FrozenDictionary<string, KeyspaceMap> _keyspaces;
    private readonly FrozenDictionary<RangeId, RangeDescriptor> _ranges;
    private readonly FrozenDictionary<RangeId, MoveRow> _moves;
    private readonly FrozenDictionary<RangeId, SplitRow> _splits;
    private readonly FrozenDictionary<RangeId, SplitRow> _splitsByNew;
    private readonly FrozenDictionary<RangeId, SuccessionRow> _successions;
    private readonly ILookup<Guid, RangeDescriptor> _dependents;
    private FrozenDictionary<string, HashRing>? _rings;

    private CatalogSnapshot(Timestamp version, CatalogRow catalog, Rows rows)
    {
        Version = version;
        Catalog = catalog;
        var (keyspaces, ranges, nodes) = (rows.Keyspaces, rows.Ranges, rows.Nodes);
        KeyspaceRows = keyspaces;
        Nodes = nodes;
        UsedFormat = rows.UsedFormat;
        ApiKeys = rows.ApiKeys.ToFrozenDictionary(key => key.Id, StringComparer.Ordinal);
        HadFirstKey = rows.HadFirstKey;
        RevokedKeys = rows.RevokedKeys;
        DeletedCommits = rows.DeletedCommits;
        DeletedKeyspaces = rows.DeletedKeyspaces;
        BackupJobs = rows.BackupJobs;
        RestoredFrom = rows.RestoredFrom;
        BackupInventory = rows.BackupInventory;
        RunningJob = rows.BackupJobs.Find(row => row.Job.State == BackupJobState.Running);
        LastFence = rows.BackupJobs.Where(row => row.Fence != FenceState.None).MaxBy(row => row.Job.StartedAt)?.Job.Id;
        Abandoned =
        [
            .. keyspaces
                .Where(row => row.State == KeyspaceState.Restoring && !IsBeingRestored(row.Keyspace.Name))
                .Select(row => row.Keyspace),
        ];
        Operations = rows.Operations;
        Plans = rows.Plans;
        Sweeps = rows.Sweeps;
        Balancer = rows.Balancer;
        Lost = (rows.Balancer?.Lost ?? []).ToFrozenSet(StringComparer.Ordinal);
        Failovers = [.. rows.Failovers.OrderBy(failover => failover.SwitchedAt)];
        _successions = rows.Successions.ToFrozenDictionary(succession => succession.Range.Id);
        HasReaders = ranges.Exists(range => range.Readers is not null || range.EarlierCopies is not null);
        LastSeal = ranges.Select(range => range.Growth?.SealedAt ?? default).Aggregate(Timestamp.Zero, Timestamp.Later);
        _dependents = ranges
            .SelectMany(range => range.EarlierCopies ?? [], (range, copy) => (copy.Replica.Id, Range: range))
            .ToLookup(pair => pair.Id, pair => pair.Range);
        _keyspaces = MapKeyspaces(rows, ranges);
        _ranges = ranges.ToFrozenDictionary(range => range.Id);
        _moves = rows.Moves.Where(move => _ranges.ContainsKey(move.Range)).ToFrozenDictionary(move => move.Range);
        _splits = rows.Splits.ToFrozenDictionary(split => split.Range);
        _splitsByNew = rows.Splits.ToFrozenDictionary(split => split.New.Id);
        DeletedMoves = [.. rows.Moves.Select(move => move.Range).Where(range => !_ranges.ContainsKey(range))];

        // Which members of the groups count depends on all of the above.
        LeaderGroups = rows.Colocation?.Groups ?? [];
        if (rows.Colocation?.FindColocated(this).ToDictionary(range => range.Id) is { Count: > 0 } colocated)
        {
            var led = ranges.ConvertAll(range => colocated.GetValueOrDefault(range.Id, range));
            _keyspaces = MapKeyspaces(rows, led);
            _ranges = led.ToFrozenDictionary(range => range.Id);
        }

        Regions =
        [
            .. (catalog.Regions ?? []).Union(
                ranges
                    .Where(range => range.Id == RangeId.Meta)
                    .Select(range => RegionOf(range.Replicas[0].Node))
                    .OfType<string>(),
                StringComparer.Ordinal
            ),
        ];
    }

    private FrozenDictionary<string, KeyspaceMap> MapKeyspaces(Rows rows, List<RangeDescriptor> ranges)
    {
        var byKeyspace = ranges.ToLookup(range => range.Keyspace);
        return rows.Keyspaces.ToFrozenDictionary(
            row => row.Keyspace.Name,
            row => new KeyspaceMap(row, byKeyspace[row.Keyspace.Name])
            {
                Failovers = FailoversOf(row.Keyspace),

                // A node of 0.5.0 leaves the row behind when it deletes an earlier keyspace of this name.
                GivenUpAt = rows.GiveUps.Find(given =>
                    given.Keyspace == row.Keyspace.Name && given.At > row.Keyspace.CreatedAt
                )?.At
                    ?? Timestamp.Zero,
            }
        );
    }

    private sealed class Rows
    {
        public List<KeyspaceRow> Keyspaces { get; } = [];

        public List<RangeDescriptor> Ranges { get; } = [];

        public List<NodeRow> Nodes { get; } = [];

        public List<ApiKey> ApiKeys { get; } = [];

        public List<MoveRow> Moves { get; } = [];

        public List<SplitRow> Splits { get; } = [];

        public List<BackupJobRow> BackupJobs { get; } = [];

        public List<OperationRow> Operations { get; } = [];

        public List<PlanRow> Plans { get; } = [];

        public List<SweepRow> Sweeps { get; } = [];

        public List<GiveUpRow> GiveUps { get; } = [];

        public List<FailoverRow> Failovers { get; } = [];

        public List<SuccessionRow> Successions { get; } = [];

        public BalancerRow? Balancer { get; set; }

        public ColocationRow? Colocation { get; set; }

        public RestoredFromRow? RestoredFrom { get; set; }

        public BackupInventory? BackupInventory { get; set; }

        public int UsedFormat { get; set; }

        public bool HadFirstKey { get; set; }

        public RevokedKeysRow RevokedKeys { get; set; } = new([]);

        public DeletedCommitsRows DeletedCommits { get; } = new(MetaRows.DeletedCommitsKey);

        public DeletedCommitsRows DeletedKeyspaces { get; } = new(MetaRows.DeletedKeyspacesKey);
    }

    /// <summary>Version of the catalog row: grows with every change of anything in the catalog.</summary>
    public Timestamp Version { get; }

    public CatalogRow Catalog { get; }

    /// <summary>All keyspaces, in any state.</summary>
    public IReadOnlyList<KeyspaceRow> KeyspaceRows { get; }

    /// <summary>The indexes of all active keyspaces, by the keyspaces of their entries.</summary>
    public IReadOnlyDictionary<string, CatalogIndex> Indexes =>
        field ??= KeyspaceRows
            .SelectMany(row => FindActive(row.Keyspace.Name)?.Indexes ?? [])
            .ToDictionary(index => index.Entries, StringComparer.Ordinal);

    public IReadOnlyList<NodeRow> Nodes { get; }

    /// <summary>The format in the row <see cref="ClusterFormat"/>; zero without that row.</summary>
    public int UsedFormat { get; }

    /// <summary>API keys by id.</summary>
    public FrozenDictionary<string, ApiKey> ApiKeys { get; }

    /// <summary>Whether there is a <see cref="FirstKeyRow"/>.</summary>
    public bool HadFirstKey { get; }

    public RevokedKeysRow RevokedKeys { get; }

    public DeletedCommitsRows DeletedCommits { get; }

    /// <summary>When the last keyspaces were deleted (<see cref="LostIdempotencyKeys"/>).</summary>
    public DeletedCommitsRows DeletedKeyspaces { get; }

    /// <summary>Operations that run, and the last that ended.</summary>
    public IReadOnlyList<OperationRow> Operations { get; }

    /// <summary>The backup or restore that runs, and the last that ended.</summary>
    public IReadOnlyList<BackupJobRow> BackupJobs { get; }

    /// <summary>Null unless the database was restored as a whole.</summary>
    public RestoredFromRow? RestoredFrom { get; }

    /// <summary>The ranges that are still to be split, because split keys lie inside them.</summary>
    public IEnumerable<RangeId> RangesWithSplitKeys =>
        KeyspaceRows
            .Where(row => row is { State: KeyspaceState.Active, Keyspace.SplitKeys.Count: > 0 })
            .SelectMany(row => FindKeyspace(row.Keyspace.Name)!.MissingBounds.Select(keys => keys.Key));

    public bool HasBackupSchedule => Members.Any(node => node.Settings?.ContainsKey("BackupEvery") == true);

    /// <summary>What the schedule of backups has last found in its store; null before that.</summary>
    public BackupInventory? BackupInventory { get; }

    /// <summary>The deleted keyspaces that wait for a backup.</summary>
    public IEnumerable<KeyspaceRow> AwaitingBackup => KeyspaceRows.Where(row => !row.DeletedAt.IsZero);

    /// <summary>The backup or restore that runs; null if none does.</summary>
    public BackupJobRow? RunningJob { get; }

    /// <summary>Whether a restore keeps the writes of clients away now (<c>WriteFence</c>).</summary>
    public bool IsFenced => RunningJob is { Fence: FenceState.Raised };

    /// <summary>The id of the newest job that has raised a fence; null if no stored job has.</summary>
    public string? LastFence { get; }

    /// <summary>Hidden keyspaces whose restore has failed.</summary>
    public IReadOnlyList<KeyspaceDescriptor> Abandoned { get; }

    /// <summary>Plans that can be carried out.</summary>
    public IReadOnlyList<PlanRow> Plans { get; }

    /// <summary>Searches for keys that have lost their leases, until they are done.</summary>
    public IReadOnlyList<SweepRow> Sweeps { get; }

    /// <summary>Null before ranges were spread for the first time.</summary>
    public BalancerRow? Balancer { get; }

    /// <summary>As stored. Only the members with <see cref="RangeDescriptor.ColocatedOn"/> count.</summary>
    public IReadOnlyList<LeaderGroup> LeaderGroups { get; }

    /// <summary>Ranges that are not where they should be, or have left replicas behind.</summary>
    public IReadOnlyList<MoveRow> Moves => _moves.Values;

    /// <summary>Ranges that were deleted while they moved: their rows are of no use.</summary>
    public IReadOnlyList<RangeId> DeletedMoves { get; }

    /// <summary>All nodes but those that were removed.</summary>
    public IEnumerable<NodeRow> Members => Nodes.Where(node => node.State != NodeState.Removed);

    /// <summary>The ring of each region: the nodes that take ranges.</summary>
    public FrozenDictionary<string, HashRing> Rings =>
        _rings ??= Nodes
            .Where(node => node is { State: NodeState.Active, IsWitness: false })
            .GroupBy(node => node.Region)
            .ToFrozenDictionary(
                region => region.Key,
                region => new HashRing(
                    Catalog.RingVersion,
                    region.Select(node => new RingNode(node.Name, node.Weight)).ToArray()
                )
            );

    /// <summary>All ranges that clients can reach.</summary>
    public IEnumerable<RangeDescriptor> Ranges => _ranges.Values;

    /// <summary>Ranges that are being split.</summary>
    public IEnumerable<SplitRow> Splits => _splits.Values;

    /// <summary>A keyspace in any state.</summary>
    public KeyspaceMap? FindKeyspace(string name) => _keyspaces.GetValueOrDefault(name);

    /// <summary>A keyspace that clients see.</summary>
    public KeyspaceMap? FindActive(string name) =>
        FindKeyspace(name) is { State: KeyspaceState.Active } map ? map : null;

    /// <summary>A range, also one that is only about to be split off: its replicas are being made.</summary>
    public RangeDescriptor? FindRange(RangeId range) => _ranges.GetValueOrDefault(range) ?? FindSplitInto(range)?.New;

    /// <summary>The split that a range is in; null when it is in none.</summary>
    public SplitRow? FindSplit(RangeId range) => _splits.GetValueOrDefault(range);

    /// <summary>The unfinished split out of which a range comes; null for any other range.</summary>
    public SplitRow? FindSplitInto(RangeId range) => _splitsByNew.GetValueOrDefault(range);

    /// <summary>Where the range should be; null when it is there and has left nothing behind.</summary>
    public MoveRow? FindMove(RangeId range) => _moves.GetValueOrDefault(range);

    /// <summary>Forced failovers, oldest first.</summary>
    public IReadOnlyList<FailoverRow> Failovers { get; }

    /// <summary>Ranges that forced failovers replaced. They are not among <see cref="Ranges"/>.</summary>
    public IEnumerable<SuccessionRow> Successions => _successions.Values;

    /// <summary>Whether any range has a reader, from which a forced failover could begin.</summary>
    public bool HasReaders { get; }

    /// <summary>When the last empty range that has gone was sealed; zero if none has.</summary>
    public Timestamp LastSeal { get; }

    /// <summary>The ranges that name a replica as an earlier copy. It must keep their keys.</summary>
    public IEnumerable<RangeDescriptor> FindDependents(Guid replica) => _dependents[replica];

    public FailoverRow FindFailover(string id) => Failovers.First(failover => failover.Id == id);

    /// <summary>What replaced a range; null if nothing did.</summary>
    public SuccessionRow? FindSuccession(RangeId range) => _successions.GetValueOrDefault(range);

    /// <summary>
    /// The range that answers for the transactions of a range: itself, or its last successor. Null if that is deleted.
    /// </summary>
    public RangeDescriptor? FindSuccessor(RangeId range) =>
        FindSuccession(range) is { } succession ? FindSuccessor(succession.Successor) : FindRange(range);

    private FailoverRow[] FailoversOf(KeyspaceDescriptor keyspace) =>
        keyspace.FailedOverAt.IsZero
            ? []
            :
            [
                .. Failovers
                    .Where(failover =>
                        failover.SwitchedAt > keyspace.CreatedAt
                        && failover.Keyspaces.Contains(keyspace.Name, StringComparer.Ordinal)
                    )
                    .Select(failover => WithOwnLoss(failover, keyspace.Name)),
            ];

    /// <summary>A recovery has no common timestamp, and an idle keyspace must not cost the others their past.</summary>
    private FailoverRow WithOwnLoss(FailoverRow failover, string keyspace) =>
        Successions.Where(row => row.Failover == failover.Id && row.Range.Keyspace == keyspace).Min(row => row.KeptUpTo)
            is { } upTo
            ? failover with
            {
                UpTo = upTo,
            }
            : failover;

    public BackupJob? FindJob(string id) => BackupJobs.FirstOrDefault(row => row.Job.Id == id)?.Job;

    /// <summary>Whether a running restore creates a keyspace of this name.</summary>
    public bool IsBeingRestored(string keyspace) =>
        RunningJob?.Job is { Kind: BackupJobKind.Restore } job && job.Keyspaces.Contains(keyspace);

    public NodeRow? FindNode(string name) => Nodes.FirstOrDefault(node => node.Name == name);

    /// <summary>
    /// All regions that the database has or had, in the order in which they joined. Keyspaces of the first start are at
    /// home in the first.
    /// </summary>
    public IReadOnlyList<string> Regions { get; }

    /// <summary>The region of a node; null if there is no such node.</summary>
    public string? RegionOf(string node) => FindNode(node)?.Region;

    /// <summary>
    /// Where a strong range should be. Without regions in its keyspace, it is at home where its first replica is. A
    /// range that is still to be split at a new prefix stays as it is, with readers where it has or had them. Null
    /// if its region is not known.
    /// </summary>
    public HomeRule? RuleOf(RangeDescriptor range)
    {
        var map = FindKeyspace(range.Keyspace);
        var isUncut = map is not null && map.CutsInside(range).Length > 0;
        if (!isUncut && map?.Keyspace.Regions?.RuleFor(range.Start) is { } rule)
            return rule;
        string[] readers = isUncut
            ?
            [
                .. (range.Readers ?? [])
                    .Concat((range.EarlierCopies ?? []).Select(copy => copy.Replica))
                    .Select(reader => RegionOf(reader.Node))
                    .OfType<string>()
                    .Distinct(StringComparer.Ordinal),
            ]
            : [];
        return RegionOf(range.Replicas[0].Node) is { } region ? new HomeRule("", region) { Readers = readers } : null;
    }

    /// <summary>Nodes that count as lost.</summary>
    public FrozenSet<string> Lost { get; }

    /// <summary>Whether nothing will come back from a node: it is lost, was removed, or never was there.</summary>
    public bool IsGone(string node) => Lost.Contains(node) || FindNode(node) is null or { State: NodeState.Removed };

    /// <summary>
    /// The live node that does what one node is enough for: the first by name. Two that believe that they are it do no
    /// harm. With linked regions it is in that of the catalog's first live replica, so two regions that miss only
    /// each other do not both take the part.
    /// </summary>
    public string? FirstLive(Func<string, bool> isUp, bool hasLinkedRegions)
    {
        var region =
            hasLinkedRegions && FindRange(RangeId.Meta)?.Nodes.FirstOrDefault(isUp) is { } first
                ? RegionOf(first)
                : null;
        return Members
            .Where(node => (region is null || node.Region == region) && isUp(node.Name))
            .Select(node => node.Name)
            .Min(StringComparer.Ordinal);
    }

    /// <summary>
    /// Whether all nodes know what came with a <see cref="NodeRow.RecordFormat"/>. A node that is down counts until it
    /// is removed, and the <see cref="ClusterFormat"/> keeps others like it out. While the database is fresh, a node
    /// that already votes may have no row yet.
    /// </summary>
    public bool AllNodesKnow(int recordFormat) =>
        !Catalog.IsFresh
        && Members.Any()
        && (UsedFormat >= recordFormat ? Members : Nodes).All(node => node.RecordFormat >= recordFormat);

    /// <summary>
    /// Whether a range was deleted or replaced. Ids are never reused, so an old view errs only towards no.
    /// </summary>
    public bool IsDeleted(RangeId range) =>
        range != RangeId.Meta
        && range.Value < Catalog.NextRangeId
        && FindRange(range) is null
        && !Catalog.HasSkipped(range);

    /// <summary>Whether a range has taken an interval since it had a descriptor.</summary>
    public bool HasGrownSince(RangeDescriptor earlier) =>
        FindRange(earlier.Id) is { Growth: not null } now && now.Generation > earlier.Generation;

    /// <summary>The change that lists a replica which no row names as one that must be deleted.</summary>
    public MetaChange Leave(RangeDescriptor range, ReplicaDescriptor replica)
    {
        var move = FindMove(range.Id) ?? new MoveRow(range.Id, Operation: "", [.. range.Nodes]) { IsReached = true };
        return MetaChange.Put(MetaRows.MoveKey(range.Id), move with { Leaving = [.. move.Leaving ?? [], replica] });
    }

    /// <summary>Builds the view from the rows of one scan.</summary>
    /// <exception cref="InvalidDataException">The catalog row is missing, or a row cannot be read.</exception>
    public static CatalogSnapshot FromRows(IEnumerable<ScanItem> rows) => Of(rows.Select(row => new StoredRow(row)));

    /// <summary>Takes an earlier view's rings if its nodes are the same, because a ring is slow to build.</summary>
    public void ReuseRingsOf(CatalogSnapshot? earlier)
    {
        if (earlier?.Catalog.RingVersion == Catalog.RingVersion && earlier.Nodes.SequenceEqual(Nodes))
            _rings = earlier._rings;
    }

    /// <inheritdoc cref="FromRows"/>
    public static CatalogSnapshot Of(IEnumerable<StoredRow> rows)
    {
        (Timestamp Version, CatalogRow Row)? catalog = null;
        var known = new Rows();
        foreach (var row in rows)
        {
            var key = row.Key;
            switch (key[..(key.IndexOf('/', StringComparison.Ordinal) + 1)])
            {
                case "" when key == MetaRows.CatalogKey:
                    catalog = (row.Item.Version, row.As<CatalogRow>());
                    break;
                case "" when key == MetaRows.BalancerKey:
                    known.Balancer = row.As<BalancerRow>();
                    break;
                case "" when key == MetaRows.ColocationKey:
                    known.Colocation = row.As<ColocationRow>();
                    break;
                case "" when key == MetaRows.RestoredFromKey:
                    known.RestoredFrom = row.As<RestoredFromRow>();
                    break;
                case "" when key == MetaRows.BackupInventoryKey:
                    known.BackupInventory = row.As<BackupInventory>();
                    break;
                case "" when key == MetaRows.FirstKeyKey:
                    known.HadFirstKey = true;
                    break;
                case "" when key == MetaRows.RevokedKeysKey:
                    known.RevokedKeys = row.As<RevokedKeysRow>();
                    break;
                case "" when key == MetaRows.DeletedCommitsKey:
                case MetaRows.DeletedCommitsKey + "/":
                    known.DeletedCommits.Add(row);
                    break;
                case "" when key == MetaRows.DeletedKeyspacesKey:
                case MetaRows.DeletedKeyspacesKey + "/":
                    known.DeletedKeyspaces.Add(row);
                    break;
                case MetaRows.KeyspacePrefix:
                    known.Keyspaces.Add(row.As<KeyspaceRow>());
                    break;
                case MetaRows.RangePrefix:
                    known.Ranges.Add(row.As<RangeDescriptor>());
                    break;
                case MetaRows.NodePrefix when key == ClusterFormat.Key:
                    known.UsedFormat = ClusterFormat.Read(row.Item.Value);
                    break;
                case MetaRows.NodePrefix:
                    known.Nodes.Add(row.As<NodeRow>());
                    break;
                case MetaRows.ApiKeyPrefix:
                    known.ApiKeys.Add(row.As<ApiKey>());
                    break;
                case MetaRows.MovePrefix:
                    known.Moves.Add(row.As<MoveRow>());
                    break;
                case MetaRows.SplitPrefix:
                    known.Splits.Add(row.As<SplitRow>());
                    break;
                case MetaRows.BackupJobPrefix:
                    known.BackupJobs.Add(row.As<BackupJobRow>());
                    break;
                case MetaRows.OperationPrefix:
                    known.Operations.Add(row.As<OperationRow>());
                    break;
                case MetaRows.FailoverPrefix:
                    known.Failovers.Add(row.As<FailoverRow>());
                    break;
                case MetaRows.SuccessionPrefix:
                    known.Successions.Add(row.As<SuccessionRow>());
                    break;
                case MetaRows.SweepPrefix:
                    known.Sweeps.Add(row.As<SweepRow>());
                    break;
                case MetaRows.GiveUpPrefix:
                    known.GiveUps.Add(row.As<GiveUpRow>());
                    break;
                case MetaRows.PlanPrefix:
                    known.Plans.Add(row.As<PlanRow>());
                    break;
            }
        }

        return catalog is { } found
            ? new CatalogSnapshot(found.Version, found.Row, known)
            : throw new InvalidDataException("the catalog lacks its row 'catalog'");
    }
}
