using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Merges;

/// <summary>What the clients of a window were told, and its comparison with all that was committed.</summary>
internal sealed class WindowHistory(SimulatedCluster cluster, CommittedVersions committed)
{
    /// <summary>The window slides over these keys, and may begin again.</summary>
    public static readonly string[] Keys = [.. Enumerable.Range('b', 16).Select(letter => $"{(char)letter}")];

    /// <summary>Above the window. Each pop writes it too, so that it needs several ranges.</summary>
    public const string LastPop = "z";

    /// <summary>The clocks jump by an hour, so a version outlasts one jump.</summary>
    public static readonly KeyspaceDescriptor Keyspace = new()
    {
        Name = "window",
        ReplicationFactor = 3,
        Retention = TimeSpan.FromMinutes(90),
    };

    private readonly List<Puts> _puts = [];
    private readonly List<Sight> _sights = [];
    private readonly List<(long At, string Key, Timestamp Version)> _acknowledged = [];
    private readonly List<Visit> _visits = [];

    public static IEnumerable<string> AllKeys => Keys.Append(LastPop);

    /// <summary>The place of the newest key of the window.</summary>
    public int Head { get; set; }

    /// <summary>Puts of one new value, which take effect together or not at all.</summary>
    internal sealed record Puts(string[] Keys, string Value)
    {
        public TransactionId Transaction { get; set; }

        /// <summary>Each certain answer: the commit timestamp, or zero if it never takes effect.</summary>
        public List<(Timestamp Commit, string Words)> Told { get; } = [];
    }

    /// <param name="Who">What has read it.</param>
    /// <param name="Key">The key.</param>
    /// <param name="At">The snapshot.</param>
    /// <param name="Value">Null if the key was absent.</param>
    /// <param name="Invoked">When a linearizable read began; otherwise zero.</param>
    private sealed record Sight(string Who, string Key, Timestamp At, string? Value, long Invoked);

    private sealed record Change(string Key, Timestamp Version, string? Value);

    private sealed record Visit(string? Key, Timestamp After, Timestamp UpTo, Change[] Given);

    /// <summary>The number in the value rises, so the entries of an index are a sliding window too.</summary>
    public Puts NewPuts(params string[] keys)
    {
        _puts.Add(new(keys, $"{{\"n\":{_puts.Count}}}"));
        return _puts[^1];
    }

    /// <summary>Notes an answer. No answer, and an unknown outcome, promise nothing.</summary>
    public void Answer(Puts puts, Failure? failure, Timestamp commit)
    {
        Check(failure);
        if (failure?.Transaction is { IsNone: false } id)
            puts.Transaction = id;
        if (failure is null or { Outcome: Outcome.NotApplied })
            puts.Told.Add((failure is null ? commit : Timestamp.Zero, failure?.Detail ?? "done"));
        foreach (var key in failure is null ? puts.Keys : [])
            _acknowledged.Add((cluster.World.Now, key, commit));
    }

    public void Deleted(string key, Timestamp at)
    {
        Saw("a delete", key, at, value: null);
        _acknowledged.Add((cluster.World.Now, key, at));
    }

    public void Saw(string who, string key, Timestamp at, string? value, long invoked = 0) =>
        _sights.Add(new(who, key, at, value, invoked));

    /// <summary>Notes that the keys of the rows had these values, and the others none.</summary>
    public void Saw(string who, IEnumerable<string> keys, Timestamp at, IEnumerable<ScanItem> rows, long invoked = 0)
    {
        var found = rows.ToLookup(row => RequestHistory.Text(row.Key), row => RequestHistory.Text(row.Value));
        cluster.Expect(found.All(values => values.Count() == 1), $"{who} has a key twice");
        foreach (var key in keys)
            Saw(who, key, at, found[key].FirstOrDefault(), invoked);
    }

    /// <summary>Notes all changes that a feed gave for a time, of one key or with null of all.</summary>
    public void Followed(string? key, Timestamp after, Timestamp upTo, IEnumerable<FeedChange> changes) =>
        _visits.Add(
            new(
                key,
                after,
                upTo,
                [
                    .. changes.Select(change => new Change(
                        RequestHistory.Text(change.Key),
                        change.Version,
                        change.Deleted ? null : RequestHistory.Text(change.Value)
                    )),
                ]
            )
        );

    /// <summary>Checks a failure: the request was valid, and the past within the retention is readable.</summary>
    public void Check(Failure? failure)
    {
        if (failure is { Code: ErrorCode.InvalidRequest or ErrorCode.Internal })
            cluster.World.Fail($"a valid request is refused: {failure.Detail}");
        var now = cluster.Machines.Max(node => node.Program.Timestamps.Last);
        if (
            failure is { GcThreshold.IsZero: false }
            && failure.GcThreshold > Timestamp.Later(now.Add(-Keyspace.Retention), CreatedAt)
        )
            cluster.World.Fail($"the past is refused within the retention: {failure.Detail}");
    }

    private Timestamp CreatedAt => cluster.Catalog.FindKeyspace(Keyspace.Name)!.Keyspace.CreatedAt;

    /// <summary>Returns the broken promises.</summary>
    public IEnumerable<string> Judge()
    {
        var versions = AllKeys.ToDictionary(key => key, committed.Of);
        return _puts
            .SelectMany(puts => Judge(puts, versions))
            .Concat(_sights.SelectMany(sight => Judge(sight, versions[sight.Key])))
            .Concat(JudgeFeed(versions));
    }

    private static IEnumerable<string> Judge(Puts puts, Dictionary<string, List<HeldVersion>> versions)
    {
        var commits = puts
            .Keys.SelectMany(key => versions[key].Where(each => each.Value == puts.Value))
            .Select(each => each.Commit)
            .ToList();
        var what = $"{string.Join(", ", puts.Keys)} := {puts.Value} ({puts.Transaction})";
        if (commits.Count > puts.Keys.Length)
            yield return $"{what} is there twice, at {string.Join(' ', commits)}";
        if (commits.Count > 0 && (commits.Count < puts.Keys.Length || commits.Distinct().Count() > 1))
            yield return $"half a transaction: {what} has the versions {string.Join(' ', commits)}";
        foreach (var (told, words) in puts.Told.Where(each => each.Commit != commits.FirstOrDefault()))
            yield return $"{what} is there at {commits.FirstOrDefault()}, but a client was told {told}: {words}";
    }

    private IEnumerable<string> Judge(Sight sight, List<HeldVersion> versions)
    {
        var visible = versions.FindLast(version => version.Commit <= sight.At);
        if (visible?.Value != sight.Value)
            yield return $"{sight.Who} sees {sight.Key} as {sight.Value ?? "absent"} at {sight.At}, "
                + $"and it was {visible?.Value ?? "absent"} since {visible?.Commit}";
        foreach (var (at, key, version) in _acknowledged)
        {
            if (
                key == sight.Key
                && at < sight.Invoked
                && version > sight.At
                && versions.Exists(each => each.Commit == version)
            )
                yield return $"{sight.Who} at {sight.At} misses the acknowledged version {version} of {key}";
        }
    }

    /// <summary>The delete of a missing key is no change.</summary>
    private IEnumerable<string> JudgeFeed(Dictionary<string, List<HeldVersion>> versions)
    {
        var changes = versions
            .SelectMany(chain =>
                chain
                    .Value.Where(
                        (version, place) =>
                            version.Value is not null || (place > 0 && chain.Value[place - 1].Value is not null)
                    )
                    .Select(version => new Change(chain.Key, version.Commit, version.Value))
            )
            .ToList();
        foreach (var (key, after, upTo, given) in _visits)
        {
            foreach (var change in given.Except(changes))
                yield return $"a feed gives {change}, which never happened";
            if (given.Distinct().Count() < given.Length)
                yield return $"a feed gives a change after {after} twice";
            foreach (
                var change in changes
                    .Where(each => (key ?? each.Key) == each.Key && after < each.Version && each.Version <= upTo)
                    .Except(given)
            )
                yield return $"a feed misses {change}";
        }
    }
}
