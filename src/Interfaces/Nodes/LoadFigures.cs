namespace GrainDb.Interfaces.Nodes;

/// <summary>Whether a node keeps up with its work.</summary>
/// <param name="LaneWaiting">
/// Scans and other long work that wait for their turn. The nodes of one process share that queue.
/// </param>
/// <param name="Overloaded">Requests over HTTP that it has answered with <c>overloaded</c> since it started.</param>
/// <param name="Indexes">The indexes that it keeps up to date.</param>
[GenerateSerializer, Immutable, Alias("graindb.load-figures")]
public sealed record LoadFigures(
    [property: Id(0)] int LaneWaiting,
    [property: Id(1)] long Overloaded,
    [property: Id(2)] IndexLag[] Indexes
);

/// <summary>How far an index is behind its keys.</summary>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="Name">Its name.</param>
/// <param name="Building">Whether it still lacks keys from before its creation.</param>
/// <param name="LagMs">Milliseconds behind the present. Up to a second is usual.</param>
[GenerateSerializer, Immutable, Alias("graindb.index-lag")]
public sealed record IndexLag(
    [property: Id(0)] string Keyspace,
    [property: Id(1)] string Name,
    [property: Id(2)] bool Building,
    [property: Id(3)] long LagMs
);
