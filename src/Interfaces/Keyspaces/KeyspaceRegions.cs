using System.Text;

namespace GrainDb.Interfaces.Keyspaces;

/// <summary>What a strong range outlives without an operator.</summary>
public enum Survival : byte
{
    /// <summary>The loss of a node. All voters are in the home region.</summary>
    Node,

    /// <summary>
    /// The loss of any one region. The voters are spread over three regions, and the leader is at home while it can be.
    /// </summary>
    Region,
}

/// <summary>
/// Where the keys of a strong keyspace that begin with a prefix are kept. A rule inherits nothing from its keyspace or
/// from shorter rules.
/// </summary>
/// <param name="Prefix">Compared as UTF-8; empty for all keys.</param>
/// <param name="Home">The region whose nodes lead.</param>
[GenerateSerializer, Immutable, Alias("graindb.home-rule")]
public sealed record HomeRule([property: Id(0)] string Prefix, [property: Id(1)] string Home)
{
    /// <summary>What the keys outlive.</summary>
    [Id(2)]
    public Survival Survive { get; init; }

    /// <summary>Regions that hold a replica which follows the log and never votes.</summary>
    [Id(3)]
    public IReadOnlyList<string> Readers { get; init; } = [];
}

/// <summary>The regions of a keyspace.</summary>
[GenerateSerializer, Immutable, Alias("graindb.keyspace-regions")]
public sealed record KeyspaceRegions
{
    /// <summary>
    /// Of a strong keyspace: the region whose nodes lead the keys that no rule names. Null in an eventual one.
    /// </summary>
    [Id(0)]
    public string? Home { get; init; }

    /// <summary>What those keys outlive.</summary>
    [Id(1)]
    public Survival Survive { get; init; }

    /// <summary>Regions that hold a reader of those keys.</summary>
    [Id(2)]
    public IReadOnlyList<string> Readers { get; init; } = [];

    /// <summary>Rules for other keys. The longest prefix wins.</summary>
    [Id(3)]
    public IReadOnlyList<HomeRule> Rules { get; init; } = [];

    /// <summary>
    /// Of an eventual keyspace: the regions that each hold <see cref="KeyspaceDescriptor.ReplicationFactor"/> replicas
    /// of every key.
    /// </summary>
    [Id(4)]
    public IReadOnlyList<string> Copies { get; init; } = [];

    /// <summary>
    /// Of a system keyspace: whether an operator chose its regions. Otherwise the database gives it a reader in every
    /// other region.
    /// </summary>
    [Id(5)]
    public bool IsPinned { get; init; }

    /// <summary>Returns the rule of a key; null in an eventual keyspace.</summary>
    public HomeRule? RuleFor(ReadOnlySpan<byte> key)
    {
        HomeRule? best = null;
        foreach (var rule in Rules)
        {
            if (rule.Prefix.Length > (best?.Prefix.Length ?? -1) && key.StartsWith(Encoding.UTF8.GetBytes(rule.Prefix)))
                best = rule;
        }

        return best ?? (Home is null ? null : new HomeRule("", Home) { Survive = Survive, Readers = Readers });
    }
}
