namespace GrainDb.Testing;

/// <summary>
/// The membership table as one silo reaches it. What Orleans calls under newer names ends here too. A killed silo is
/// told that all its writes succeed, and they have no effect: else it would repeat them for minutes before it ends. A
/// vote against a silo that is only slow has no effect either.
/// </summary>
internal sealed class SharedMembershipTable(IMembershipTable shared, Network network, NetworkMember silo)
    : IMembershipTable
{
    private IMembershipTable Table =>
        network.ReachesTable(silo) ? shared : throw new TimeoutException("the membership table does not respond");

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        Table.InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);

    public Task DeleteMembershipTableEntries(string clusterId) =>
        Table.DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        Table.CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => Table.ReadRowAsync(key, CancellationToken.None);

    public Task<MembershipTableData> ReadAll() => Table.ReadAllAsync(CancellationToken.None);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        silo.IsDead ? Task.FromResult(true) : Table.InsertRowAsync(entry, tableVersion, CancellationToken.None);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        silo.IsDead || network.IsFalseSuspicion(silo, entry.SiloAddress)
            ? Task.FromResult(true)
            : Table.UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    public Task UpdateIAmAlive(MembershipEntry entry) =>
        silo.IsDead ? Task.CompletedTask : Table.UpdateIAmAliveAsync(entry, CancellationToken.None);
}
