namespace GrainDb.Interfaces.Leases;

/// <summary>A page of living leases.</summary>
/// <param name="Leases">By their keyspace of leases, and then by digest.</param>
/// <param name="HasMore">Whether more follow the last one.</param>
/// <param name="Unavailable">Keyspaces of leases that did not answer. Their leases are missing.</param>
internal sealed record LeasePage(IReadOnlyList<ListedLease> Leases, bool HasMore, IReadOnlyList<string> Unavailable)
{
    public const int DefaultLimit = 100;
    public const int MaxLimit = 1_000;

    /// <summary>A page takes no further leases when it has so many keys.</summary>
    public const int EnoughKeys = 10_000;

    /// <summary>Keyspaces that may still have keys whose lease a restore, failover or recovery has lost.</summary>
    public IReadOnlyList<string> Sweeping { get; init; } = [];
}
