using GrainDb.Interfaces.Errors;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// The membership table as one silo sees it. A silo that is given up is detached from the table. It then writes
/// nothing, and reads that all silos are dead. So Orleans fails its calls at once instead of waiting for answers, and
/// the silo stops quickly even without a network.
/// </summary>
/// <param name="table">The real table.</param>
/// <param name="view">Returns the silo's current view of the cluster.</param>
/// <param name="loss">Gets the reason if a join is given up.</param>
internal sealed class DetachableTable(
    IMembershipTable table,
    SiloAddress self,
    Func<ClusterMembershipSnapshot> view,
    SiloLoss loss
) : IMembershipTable
{
    private readonly TaskCompletionSource _detached = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private Task? _initialized;
    private volatile bool _isHurried;

    public bool IsDetached => _detached.Task.IsCompleted;

    /// <summary>
    /// Until the silo is active, a failed call or a refused status gives the silo up. Orleans would wait up to 4 s
    /// before it tries again, and a new silo takes a fraction of that.
    /// </summary>
    public void HurryJoin() => _isHurried = true;

    /// <summary>Also ends the calls that are under way.</summary>
    public void Detach()
    {
        _detached.TrySetResult();
        (table as FileMembershipTable)?.Dispose(); // its lock says that the silo runs
    }

    /// <summary>
    /// Reads the real table. Cancelling frees the connection to its server, so that attempts do not pile up while the
    /// server is silent.
    /// </summary>
    public async Task<MembershipTableData> PeekAsync(CancellationToken cancellationToken)
    {
        await InitializeOnceAsync(tryInitTableVersion: true).WaitAsync(cancellationToken);
        return await table.ReadAllAsync(cancellationToken).WaitAsync(cancellationToken);
    }

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        CallAsync(() => InitializeOnceAsync(tryInitTableVersion));

    public Task<MembershipTableData> ReadAll() => CallAsync(() => table.ReadAllAsync(CancellationToken.None), AllDead);

    public Task<MembershipTableData> ReadRow(SiloAddress key) =>
        CallAsync(() => table.ReadRowAsync(key, CancellationToken.None), AllDead);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        CallAsync(() => table.InsertRowAsync(entry, tableVersion, CancellationToken.None), () => true);

    public async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        var isWritten = await CallAsync(
            () => table.UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None),
            () => true
        );
        if (!_isHurried || !entry.SiloAddress.Equals(self))
            return isWritten;
        if (isWritten)
        {
            _isHurried = entry.Status != SiloStatus.Active;
            return true;
        }

        await GiveUpAsync("another node changed the membership table at the same moment");
        return true;
    }

    public Task UpdateIAmAlive(MembershipEntry entry) =>
        CallAsync(() => table.UpdateIAmAliveAsync(entry, CancellationToken.None));

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        CallAsync(() => table.CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None));

    public Task DeleteMembershipTableEntries(string clusterId) =>
        CallAsync(() => table.DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None));

    /// <summary>Orleans' Redis table opens another connection each time.</summary>
    private Task InitializeOnceAsync(bool tryInitTableVersion)
    {
        lock (_gate)
        {
            if (_initialized is null or { IsFaulted: true } or { IsCanceled: true })
                _initialized = Task.Run(() =>
                    table.InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None)
                );
            return _initialized;
        }
    }

    private Task<bool> CallAsync(Func<Task> call) =>
        CallAsync(
            async () =>
            {
                await call();
                return true;
            },
            () => true
        );

    private async Task<T> CallAsync<T>(Func<Task<T>> call, Func<T> whenDetached)
    {
        if (IsDetached)
            return whenDetached();
        try
        {
            var answer = call();
            if (await Task.WhenAny(answer, _detached.Task) == answer)
                return await answer;
            answer.Ignore();
        }
        catch (Exception exception) when (_isHurried)
        {
            await GiveUpAsync($"the membership table failed: {exception.WithCauses()}");
        }

        return whenDetached();
    }

    private Task GiveUpAsync(string reason)
    {
        loss.Report(reason);
        return _detached.Task;
    }

    /// <summary>
    /// Orleans takes only a newer version. It tells no other silo of this one, because it gossips only with living
    /// silos.
    /// </summary>
    private MembershipTableData AllDead()
    {
        var known = view();
        var rows = known.Members.Values.Select(member => new MembershipEntry
        {
            SiloAddress = member.SiloAddress,
            SiloName = member.Name,
            HostName = "",
            Status = SiloStatus.Dead,
            SuspectTimes = [],
            StartTime = DateTime.UtcNow,
            IAmAliveTime = DateTime.UtcNow,
        });
        return new MembershipTableData(
            [.. rows.Select(row => Tuple.Create(row, ""))],
            new TableVersion((int)Math.Max(0, known.Version.Value) + 1, "")
        );
    }
}
