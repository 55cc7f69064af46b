using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Keyspaces;

/// <summary>
/// The configuration of a keyspace. <c>PATCH</c> accepts only replicationFactor, retention, defaultIsolation,
/// regions, splitKeys and backups.
/// </summary>
internal sealed record KeyspaceBody
{
    internal const string Conflicts = "siblings lww crdt:counter crdt:orset crdt:lwwmap crdt:register";

    [Description("strong (default): linearizable keys and transactions. eventual: any replica accepts writes.")]
    [ClosedSet(typeof(KeyspaceFamily))]
    public string? Family { get; init; }

    [Description(
        "range (default of strong keyspaces): scans return keys in order. "
            + "hash (always in eventual keyspaces): even load; scans return keys in the order of their hashes."
    )]
    [ClosedSet(typeof(KeyspacePartitioning))]
    public string? Partitioning { get; init; }

    [Description(
        "Number of ranges at creation, 1 to 4096. By default 32 in eventual keyspaces, else 1. "
            + "Under range partitioning it is the number of splitKeys plus 1."
    )]
    public int? Partitions { get; init; }

    [Description("Replicas of each range, 1 to 7; 3 by default, or the number of nodes of a smaller cluster.")]
    public int? ReplicationFactor { get; init; }

    [Description(
        "How long old versions stay readable: 60s to 365d, 1h by default. Can be changed later. "
            + "Not in eventual keyspaces, which keep no old versions."
    )]
    public string? Retention { get; init; }

    [Description(
        "Isolation of transactions in one request that name none: snapshot (default) or serializable. One over "
            + "several keyspaces takes the strictest. Interactive transactions ignore it. Can be changed later."
    )]
    [ClosedSet(typeof(IsolationLevel))]
    public string? DefaultIsolation { get; init; }

    [Description(
        "Keys at which a range-partitioned keyspace is split, ascending. Each is a string, or {\"key64\": "
            + "…} for arbitrary bytes. These splits stay although their ranges are empty. "
            + "Can be changed later: the new list replaces the old one."
    )]
    public IReadOnlyList<SplitKey>? SplitKeys { get; init; }

    [Description(
        "How an eventual keyspace resolves concurrent writes: "
            + "siblings (default), lww, crdt:counter, crdt:orset, crdt:lwwmap or crdt:register."
    )]
    [ClosedSet(Conflicts)]
    public string? Conflict { get; init; }

    [Description(
        "In eventual keyspaces: whether hints on other nodes count toward the level of a write; false by default."
    )]
    public bool? Sloppy { get; init; }

    [Description(
        "Where the data is kept. Strong: {\"home\":\"eu\",\"survive\":\"node\"|\"region\",\"readers\":[\"us\"],"
            + "\"rules\":[{\"prefix\":\"us/\",\"home\":\"us\"}]}; required where the database has several regions. "
            + "Eventual: [\"eu\",\"us\"], each with replicationFactor replicas. Can be changed later."
    )]
    [Shapes(typeof(HomesBody), typeof(string[]))]
    public JsonElement Regions { get; init; }

    [Description(
        "Which backups save its keys: always (default), full or never. With full, which only eventual keyspaces take, "
            + "incremental backups skip it. With never, a restore creates it empty. Can be changed later."
    )]
    [ClosedSet(typeof(KeyspaceBackups))]
    public string? Backups { get; init; }

    [Description("Not supported in this version.")]
    public JsonElement Placement { get; init; }
}
