using GrainDb.Membership.Starting;
using GrainDb.Membership.Table;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// A membership table in which only one silo at a time can have a name or an address. Two nodes of one name would take
/// each other's replicas.
/// <para>
/// A silo takes its name by writing its row. The write fails if the table has changed since the silo found the name
/// free. So if two silos start at the same moment, one write fails, and that silo finds the other.
/// <see cref="NameHolder"/> decides whether the other one is running and keeps the name. If it has ended, the starting
/// silo first declares it dead, so that it stops if it wakes up.
/// </para>
/// <para>
/// A running node that finds a second one of its name all the same declares that one dead.
/// </para>
/// </summary>
/// <remarks>
/// A name is no lease, because every node would then have to end when it cannot reach the table for that time. And with
/// heartbeats alone, every restart after a crash would have to wait.
/// </remarks>
internal sealed partial class OneNodePerName(
    IMembershipTable table,
    bool isProcessKnown,
    ILocalSiloDetails self,
    SiloCall call,
    TimeProvider time,
    ILogger<OneNodePerName> logger
) : IMembershipTable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <inheritdoc/>
    /// <exception cref="StartRefusedException">Another running silo has the name or the address.</exception>
    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        await table.InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);
        await TakeNameAsync();
    }

    public async Task<MembershipTableData> ReadAll()
    {
        var known = await table.ReadAllAsync(CancellationToken.None);
        if (
            known.TryGet(self.SiloAddress) is not { Item1.Status: SiloStatus.Active }
            || Others(known).FirstOrDefault(HasOwnName) is not { } second
        )
            return known;
        LogSecond(self.Name, second.Item1.SiloAddress);
        await DeclareDeadAsync(second, known.Version);
        return await table.ReadAllAsync(CancellationToken.None);
    }

    public Task<MembershipTableData> ReadRow(SiloAddress key) => table.ReadRowAsync(key, CancellationToken.None);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        table.InsertRowAsync(entry, tableVersion, CancellationToken.None);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        table.UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    public Task UpdateIAmAlive(MembershipEntry entry) => table.UpdateIAmAliveAsync(entry, CancellationToken.None);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        table.CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    public Task DeleteMembershipTableEntries(string clusterId) =>
        table.DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    private async Task TakeNameAsync()
    {
        var holders = new Dictionary<SiloAddress, NameHolder>();
        var started = time.GetTimestamp();
        while (true)
        {
            var known = await table.ReadAllAsync(CancellationToken.None);
            if (Others(known).FirstOrDefault() is not { } other)
            {
                if (
                    await table.InsertRowAsync(
                        MembershipEntryMapping.NewRow(self, time),
                        known.Version.Next(),
                        CancellationToken.None
                    )
                )
                    return;
                continue; // another silo changed the table
            }

            var row = other.Item1;
            if (!holders.TryGetValue(row.SiloAddress, out var holder))
                holders.Add(row.SiloAddress, holder = new NameHolder(row.HostName == self.DnsHostName, isProcessKnown));
            var answer = await call.AskAsync(row.SiloAddress);
            var waited = time.GetElapsedTime(started);
            switch (holder.Judge(row.Status, row.IAmAliveTime, answer, waited))
            {
                case HolderVerdict.Runs:
                    throw new StartRefusedException($"{Described(row)} is already running; {Advice(row)}");
                case HolderVerdict.IsOver:
                    LogOver(row.SiloName, row.SiloAddress);
                    await DeclareDeadAsync(other, known.Version);
                    break;
                case HolderVerdict.Wait when waited >= SiloClustering.MaxJoinTime:
                    throw new StartRefusedException(
                        $"{Described(row)} may still be running: it neither ended nor was declared dead within "
                            + $"{SiloClustering.MaxJoinTime.TotalSeconds} s; end its process, or {Advice(row)}"
                    );
                case HolderVerdict.Wait:
                    await Task.Delay(Pause, time); // the other process sends no event to wait for
                    break;
            }
        }
    }

    /// <summary>Other living silos with this silo's name or address.</summary>
    private IEnumerable<Tuple<MembershipEntry, string>> Others(MembershipTableData known) =>
        known.Members.Where(member =>
            member.Item1.Status != SiloStatus.Dead
            && !member.Item1.SiloAddress.Equals(self.SiloAddress)
            && (HasOwnName(member) || HasOwnAddress(member.Item1))
        );

    private bool HasOwnName(Tuple<MembershipEntry, string> member) => member.Item1.SiloName == self.Name;

    private bool HasOwnAddress(MembershipEntry row) => row.SiloAddress.Endpoint.Equals(self.SiloAddress.Endpoint);

    private static string Described(MembershipEntry row) =>
        $"node {row.SiloName} at {row.SiloAddress.Endpoint} on host {row.HostName}";

    private string Advice(MembershipEntry row) =>
        row.SiloName == self.Name
            ? "each node needs a name of its own (--node)"
            : "each node needs an address of its own (--advertise, --silo-port)";

    /// <summary>Returns false if another change came first. The caller then reads the table again.</summary>
    private Task<bool> DeclareDeadAsync(Tuple<MembershipEntry, string> member, TableVersion version)
    {
        var (row, etag) = member;
        row.Status = SiloStatus.Dead;
        row.AddSuspector(self.SiloAddress, time.GetUtcNow().UtcDateTime);
        return table.UpdateRowAsync(row, etag, version.Next(), CancellationToken.None);
    }

    [LoggerMessage(
        EventId = 9004,
        Level = LogLevel.Information,
        Message = "Node {Node} at {Silo} has ended; "
            + "declares it dead, because this node has the same name or address"
    )]
    private partial void LogOver(string node, SiloAddress silo);

    [LoggerMessage(
        EventId = 9005,
        Level = LogLevel.Warning,
        Message = "declared {Silo} dead: it uses this node's name, {Node}. Give each node its own name"
    )]
    private partial void LogSecond(string node, SiloAddress silo);
}
