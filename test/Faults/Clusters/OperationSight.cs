namespace GrainDb.Faults.Clusters;

/// <summary>What scenarios look at of <c>GET /v1/operations</c>.</summary>
internal sealed record OperationSight(
    string Id,
    string Kind,
    string State,
    IReadOnlyList<MoveSight> Moves,
    long MovedBytes,
    long ForecastBytes
);

/// <summary>One range of it.</summary>
internal sealed record MoveSight(long Range, IReadOnlyList<string> From, IReadOnlyList<string> To);

internal sealed record OperationSightList(IReadOnlyList<OperationSight> Operations);
