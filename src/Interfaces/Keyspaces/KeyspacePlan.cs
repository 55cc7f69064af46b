namespace GrainDb.Interfaces.Keyspaces;

/// <summary>What other regions would cost a keyspace.</summary>
/// <param name="Keyspace">Its name.</param>
/// <param name="ReplicationFactor">
/// Its replication factor afterwards. One that nobody asked for follows the size of the regions.
/// </param>
/// <param name="Splits">How many splits the new prefixes need.</param>
/// <param name="Moves">
/// The ranges, or parts of ranges, that get other voters, new readers, or a leader in another region.
/// </param>
/// <param name="ForecastBytes">
/// Bytes that would be sent, as far as sizes are known. A range that is split first counts with all its bytes, so this
/// is the most.
/// </param>
/// <param name="ForecastSeconds">
/// About how long the moves take, if neither clients nor the links between regions slow them down.
/// </param>
/// <param name="WritesBefore">What a write costs now.</param>
/// <param name="WritesAfter">What a write would cost.</param>
public sealed record KeyspacePlan(
    string Keyspace,
    int ReplicationFactor,
    int Splits,
    IReadOnlyList<KeyspaceMove> Moves,
    long ForecastBytes,
    double ForecastSeconds,
    IReadOnlyList<WriteCost> WritesBefore,
    IReadOnlyList<WriteCost> WritesAfter
)
{
    /// <summary>What an operator should know before the change, such as writes that reads may miss.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <summary>What would happen to the part of a range that lies under one rule.</summary>
/// <param name="Range">The range as it is now.</param>
/// <param name="Prefix">The prefix of the rule; empty for the keyspace's own.</param>
/// <param name="From">Nodes that would give it up.</param>
/// <param name="To">Nodes that would get it.</param>
/// <param name="NewReaders">Regions that would get a reader.</param>
/// <param name="Bytes">Bytes that would be sent; null if the size is not known, as for a part of a range.</param>
public sealed record KeyspaceMove(
    long Range,
    string Prefix,
    IReadOnlyList<string> From,
    IReadOnlyList<string> To,
    IReadOnlyList<string> NewReaders,
    long? Bytes
);

/// <summary>What a write at the default level costs under one rule.</summary>
/// <param name="Prefix">The prefix of the rule; empty for the keyspace's own.</param>
/// <param name="RoundTrips">Round trips between regions, by the region of the node that the client asks.</param>
public sealed record WriteCost(string Prefix, IReadOnlyDictionary<string, int> RoundTrips);
