using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Recovery;

/// <summary>The known damage of a replica's runs that nothing can mend.</summary>
/// <param name="Applied">The last record that it had applied.</param>
/// <param name="IsLeader">Whether its node leads the range.</param>
/// <param name="IsGivingUp">Whether it still has versions that were given up.</param>
/// <param name="Lost">Its gaps that are no garbage, and that no peer can read.</param>
[GenerateSerializer, Immutable, Alias("graindb.replica-damage")]
public sealed record ReplicaDamage(
    [property: Id(0)] Lsn Applied,
    [property: Id(1)] bool IsLeader,
    [property: Id(2)] bool IsGivingUp,
    [property: Id(3)] LostGap[] Lost
);

/// <summary>A gap that nothing can mend.</summary>
/// <param name="Gap">The gap.</param>
/// <param name="OlderKeys">The keys with a value elsewhere that the gap may hide. They would go with it.</param>
/// <param name="Reasons">Why each peer cannot give its versions.</param>
[GenerateSerializer, Immutable, Alias("graindb.lost-gap")]
public sealed record LostGap(
    [property: Id(0)] KeyGap Gap,
    [property: Id(1)] long OlderKeys,
    [property: Id(2)] string[] Reasons
);
