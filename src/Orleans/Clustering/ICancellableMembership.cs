namespace GrainDb.Providers.Clustering;

/// <summary>
/// The methods that <c>IMembershipTable</c> has in Orleans 10.4, and not in the Orleans that this package is built on.
/// The runtime takes a class's method for that of an interface if it is virtual, and this interface makes it so.
/// </summary>
internal interface ICancellableMembership
{
    Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken = default);

    Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken = default);

    Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken = default);

    Task<bool> InsertRowAsync(
        MembershipEntry entry,
        TableVersion tableVersion,
        CancellationToken cancellationToken = default
    );

    Task<bool> UpdateRowAsync(
        MembershipEntry entry,
        string etag,
        TableVersion tableVersion,
        CancellationToken cancellationToken = default
    );

    Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken = default);

    Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken = default);

    Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken = default);
}
