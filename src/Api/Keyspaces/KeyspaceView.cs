using System.ComponentModel;
using System.Text.Json.Serialization;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Keyspaces;

/// <summary>One keyspace.</summary>
internal sealed record KeyspaceView(
    string Name,
    [property: ClosedSet(typeof(KeyspaceFamily))] string Family,
    [property: ClosedSet(typeof(KeyspacePartitioning))] string Partitioning,
    [property: Description("Ranges that its configuration asks for. /v1/ranges has the present ones.")] int Partitions,
    int ReplicationFactor,
    [property: Description("How long old versions stay readable; null for an eventual keyspace, which keeps none.")]
        string? Retention,
    [property: Description("Isolation of transactions in one request that name none; null for an eventual keyspace.")]
    [property: ClosedSet(typeof(IsolationLevel))]
        string? DefaultIsolation,
    [property: Description(
        "How concurrent writes are resolved; null for a strong keyspace, where they never conflict."
    )]
    [property: ClosedSet(KeyspaceBody.Conflicts)]
        string? Conflict,
    [property: Description("Whether hints count toward the level of a write; null for a strong keyspace.")]
        bool? Sloppy,
    IReadOnlyList<SplitKey> SplitKeys,
    bool System,
    long Generation
)
{
    [Description(
        "Where the data is kept, as a request gives it. "
            + "Missing if the keyspace stays in the region in which it was created."
    )]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [Shapes(typeof(HomesView), typeof(string[]))]
    public object? Regions { get; init; }

    [Description("Which backups save its keys. Missing if that was never set, and then all of them do.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [ClosedSet(typeof(KeyspaceBackups))]
    public string? Backups { get; init; }

    [Description("Only in the response to a change of regions: the id of the operation that moves the data.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Operation { get; init; }

    internal static KeyspaceView Of(KeyspaceDescriptor keyspace) =>
        new(
            keyspace.Name,
            keyspace.Family == KeyspaceFamily.Strong ? "strong" : "eventual",
            keyspace.Partitioning == KeyspacePartitioning.Range ? "range" : "hash",
            keyspace.Partitions,
            keyspace.ReplicationFactor,
            keyspace.Family == KeyspaceFamily.Strong ? DurationText.Format(keyspace.Retention) : null,
            keyspace.Family == KeyspaceFamily.Strong ? Transactions.Isolation.NameOf(keyspace.DefaultIsolation) : null,
            keyspace.Family == KeyspaceFamily.Eventual ? KeyspaceFinder.NameOf(keyspace.Conflict) : null,
            keyspace.Family == KeyspaceFamily.Eventual ? keyspace.Sloppy : null,
            [.. keyspace.SplitKeys.Select(key => new SplitKey(key))],
            keyspace.IsSystem,
            keyspace.Generation
        )
        {
            Regions = HomesView.Of(keyspace.Regions),
            Backups = keyspace.Backups?.ToString().ToLowerInvariant(),
        };
}

/// <summary>All keyspaces by name.</summary>
internal sealed record KeyspaceList(IReadOnlyList<KeyspaceView> Keyspaces);
