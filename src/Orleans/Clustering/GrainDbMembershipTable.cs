using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Clustering;

/// <summary>
/// Orleans' membership table. One scan reads it, and one transaction changes a silo's row with the table's version.
/// Heartbeats have rows of their own, so that they fail no vote.
/// </summary>
internal sealed class GrainDbMembershipTable(RowTable table, string cluster) : IMembershipTable, ICancellableMembership
{
    private string Prefix => PrefixOf(cluster);

    private string VersionKey => $"{Prefix}version";

    private string Silos => $"{Prefix}silo/";

    private string Heartbeats => $"{Prefix}alive/";

    /// <summary>A table without rows has version 0, so there is nothing to write.</summary>
    public Task InitializeMembershipTableAsync(
        bool tryInitTableVersion,
        CancellationToken cancellationToken = default
    ) => table.PrepareAsync(cancellationToken);

    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken = default) =>
        Decode(await table.ListAsync(Prefix, cancellationToken));

    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken = default)
    {
        var all = await ReadAllAsync(cancellationToken);
        return all.TryGet(key) is { } row ? new(row, all.Version) : new(all.Version);
    }

    public Task<bool> InsertRowAsync(
        MembershipEntry entry,
        TableVersion tableVersion,
        CancellationToken cancellationToken = default
    ) => WriteAsync(entry, RowVersion.Absent, tableVersion, cancellationToken);

    public async Task<bool> UpdateRowAsync(
        MembershipEntry entry,
        string etag,
        TableVersion tableVersion,
        CancellationToken cancellationToken = default
    ) => etag is not (null or RowVersion.Absent) && await WriteAsync(entry, etag, tableVersion, cancellationToken);

    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken = default) =>
        table.CommitAsync(
            [table.Put(Heartbeats + PartOf(entry), RowJson.Write(RowJson.Utc(entry.IAmAliveTime)))],
            cancellationToken
        );

    /// <summary>Removes only dead silos. A row that changes meanwhile stays.</summary>
    public async Task CleanupDefunctSiloEntriesAsync(
        DateTimeOffset beforeDate,
        CancellationToken cancellationToken = default
    )
    {
        var rows = await table.ListAsync(Prefix, cancellationToken);
        var heartbeats = Below(Heartbeats, rows)
            .ToDictionary(row => row.Key, row => row.Version, StringComparer.Ordinal);
        foreach (var (entry, etag) in Decode(rows).Members)
        {
            var heartbeat = Heartbeats + PartOf(entry);
            heartbeats.Remove(heartbeat, out var version);
            DateTime[] changes =
            [
                entry.StartTime,
                entry.IAmAliveTime,
                .. (entry.SuspectTimes ?? []).Select(vote => vote.Item2),
            ];
            if (entry.Status == SiloStatus.Dead && changes.Max() < beforeDate.UtcDateTime)
                await table.CommitAsync(
                    [table.Delete(Silos + PartOf(entry), etag), table.Delete(heartbeat, version ?? RowVersion.Absent)],
                    cancellationToken
                );
        }

        // These are of silos that woke up after their row was removed.
        await table.DeleteAsync(heartbeats.Keys, cancellationToken);
    }

    public async Task DeleteMembershipTableEntriesAsync(
        string clusterId,
        CancellationToken cancellationToken = default
    ) =>
        await table.DeleteAsync(
            (await table.ListAsync(PrefixOf(clusterId), cancellationToken)).Select(row => row.Key),
            cancellationToken
        );

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);

    public Task<MembershipTableData> ReadAll() => ReadAllAsync(CancellationToken.None);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key, CancellationToken.None);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        InsertRowAsync(entry, tableVersion, CancellationToken.None);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, CancellationToken.None);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    public Task DeleteMembershipTableEntries(string clusterId) =>
        DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    private static string PartOf(MembershipEntry entry) => RowKey.Part(entry.SiloAddress.ToParsableString());

    private static IEnumerable<Row> Below(string prefix, List<Row> rows) =>
        rows.Where(row => row.Key.StartsWith(prefix, StringComparison.Ordinal));

    private string PrefixOf(string clusterId) => $"{table.Root}{RowKey.Part(clusterId)}/";

    private async Task<bool> WriteAsync(
        MembershipEntry entry,
        string expected,
        TableVersion version,
        CancellationToken cancellationToken
    ) =>
        await table.CommitAsync(
            [
                table.Put(VersionKey, RowJson.Write(version.Version), version.VersionEtag ?? RowVersion.Absent),
                table.Put(Silos + PartOf(entry), RowJson.Write(StoredSilo.Of(entry)), expected),
            ],
            cancellationToken
        )
            is not null;

    private MembershipTableData Decode(List<Row> rows)
    {
        var byKey = rows.ToDictionary(row => row.Key, StringComparer.Ordinal);
        var members = Below(Silos, rows)
            .Select(row => Tuple.Create(row.Read<StoredSilo>().ToEntry(), row.Version))
            .ToList();
        foreach (var (entry, _) in members)
        {
            if (
                byKey.GetValueOrDefault(Heartbeats + PartOf(entry))?.Read<DateTime>() is { } alive
                && alive > entry.IAmAliveTime
            )
                entry.IAmAliveTime = alive;
        }

        return new(
            members,
            byKey.TryGetValue(VersionKey, out var version)
                ? new(version.Read<int>(), version.Version)
                : new TableVersion(0, RowVersion.Absent)
        );
    }
}
