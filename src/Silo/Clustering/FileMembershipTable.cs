using GrainDb.Membership.Table;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Orleans' membership table in a directory that the processes of one host share.
/// <para>
/// A change locks <c>membership.lock</c>, reads the table, compares ETags, replaces the file, and unlocks. Reads take
/// no lock.
/// </para>
/// <para>
/// If a reader finds a silo whose process has ended (<see cref="SiloLiveness"/>), it first declares that silo dead in
/// the table. So after <c>kill -9</c> of any number of nodes, the first one to restart has a correct table at once, and
/// does not wait for failed probes.
/// </para>
/// <para>
/// If a writer crashes, its change is complete or has no effect, because the file is replaced by one rename. The
/// operating system releases the lock. If a writer is stopped while it has the lock, all changes fail after
/// <see cref="LockTimeout"/>, and Orleans retries them.
/// </para>
/// </summary>
internal sealed partial class FileMembershipTable : IMembershipTable, IDisposable
{
    /// <summary>How long a change waits for the lock. Usually it is free within a few milliseconds.</summary>
    public static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(10);

    private readonly string _directory;
    private readonly string _clusterId;
    private readonly SiloAddress _self;
    private readonly TimeProvider _time;
    private readonly ILogger<FileMembershipTable> _logger;
    private readonly MembershipTableFile _file;
    private readonly SiloLiveness _liveness;
    private FileLock? _alive;

    /// <param name="directory">The shared directory; created if it does not exist.</param>
    /// <param name="clusterId">The cluster. A table of another cluster is an error.</param>
    /// <param name="self">The silo that uses this object.</param>
    /// <param name="time">The clock for waits and for death declarations.</param>
    /// <param name="logger">The log for death declarations.</param>
    public FileMembershipTable(
        string directory,
        string clusterId,
        SiloAddress self,
        TimeProvider time,
        ILogger<FileMembershipTable> logger
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        _directory = directory;
        _clusterId = clusterId;
        _self = self;
        _time = time;
        _logger = logger;
        _file = new MembershipTableFile(Path.Combine(directory, "membership.json"));
        _liveness = new SiloLiveness(directory);
    }

    /// <inheritdoc/>
    /// <remarks>From now on the silo counts as running, until this object is disposed or the process ends.</remarks>
    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        Directory.CreateDirectory(_directory);
        using var exclusive = await LockAsync();
        if (!_file.Exists)
        {
            // This silo has not taken its own lock yet, so this only finds others.
            if (_liveness.IsAnyRunning())
                throw new MembershipTableDamagedException(
                    $"membership table {_file.Path} is missing while nodes use it; stop all nodes and start them again",
                    null
                );
            if (tryInitTableVersion)
                _file.Write(MembershipTableContent.Empty(_clusterId));
        }

        var content = Read();
        _alive ??= _liveness.Hold(_self);
        DeclareDead(content);
        _liveness.Sweep();
    }

    public async Task<MembershipTableData> ReadAll()
    {
        var content = await ReadCurrentAsync();
        return new MembershipTableData(content.Silos.Select(row => row.ToEntry()).ToList(), content.ToTableVersion());
    }

    public async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        var content = await ReadCurrentAsync();
        return content.Find(key.ToParsableString()) is { } row
            ? new MembershipTableData(row.ToEntry(), content.ToTableVersion())
            : new MembershipTableData(content.ToTableVersion());
    }

    public async Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion)
    {
        var row = entry.ToRow();
        using var exclusive = await LockAsync();
        var content = Read();
        if (content.Find(row.Silo) is not null || content.ETag.ToString() != tableVersion.VersionEtag)
            return false;
        _file.Write(content.Next(tableVersion.Version, [row]));
        return true;
    }

    public async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        var row = entry.ToRow();
        using var exclusive = await LockAsync();
        var content = Read();
        if (
            content.Find(row.Silo) is not { } present
            || present.ETag.ToString() != etag
            || content.ETag.ToString() != tableVersion.VersionEtag
        )
            return false;
        _file.Write(content.Next(tableVersion.Version, [row]));
        return true;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Does not change ETags or the version, so that a heartbeat does not make a concurrent change fail.
    /// </remarks>
    public async Task UpdateIAmAlive(MembershipEntry entry)
    {
        var beat = entry.ToRow();
        using var exclusive = await LockAsync();
        var content = Read();
        if (content.Find(beat.Silo) is null)
            return; // the row was removed; the silo learns of its death by its next read
        _file.Write(
            content with
            {
                Silos =
                [
                    .. content.Silos.Select(row =>
                        row.Silo == beat.Silo ? row with { IAmAliveTime = beat.IAmAliveTime } : row
                    ),
                ],
            }
        );
    }

    public async Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate)
    {
        using var exclusive = await LockAsync();
        var content = Read();
        var kept = content
            .Silos.Where(row => row.Status == SiloStatus.Active || row.LastChange >= beforeDate.UtcDateTime)
            .ToList();
        if (kept.Count < content.Silos.Count)
            _file.Write(content with { Silos = kept });
        _liveness.Sweep();
    }

    public async Task DeleteMembershipTableEntries(string clusterId)
    {
        using var exclusive = await LockAsync();
        var content = Read();
        if (clusterId == _clusterId)
            _file.Write(content.Next(content.Version + 1, []) with { Silos = [] });
    }

    /// <summary>Releases the silo's lock, so that it no longer counts as running. Orleans updates its row.</summary>
    public void Dispose() => _alive?.Dispose();

    private Task<FileLock> LockAsync() =>
        FileLock.TakeAsync(Path.Combine(_directory, "membership.lock"), LockTimeout, _time);

    private MembershipTableContent Read()
    {
        var content = _file.Read();
        return content.ClusterId == _clusterId
            ? content
            : throw new MembershipTableDamagedException(
                $"membership table {_file.Path} belongs to cluster '{content.ClusterId}', "
                    + $"this node to '{_clusterId}'",
                null
            );
    }

    private async Task<MembershipTableContent> ReadCurrentAsync()
    {
        // On Windows no rename can replace a file that is open, so there readers take the lock too.
        if (!OperatingSystem.IsWindows() && Read() is var content && !content.Silos.Any(IsGone))
            return content;
        using var exclusive = await LockAsync();
        return DeclareDead(Read());
    }

    private bool IsGone(MembershipRow row) =>
        row.Status != SiloStatus.Dead && !_liveness.IsRunning(SiloAddress.FromParsableString(row.Silo));

    /// <summary>Declares all silos dead whose process has ended. The caller has the table's lock.</summary>
    private MembershipTableContent DeclareDead(MembershipTableContent content)
    {
        var now = _time.GetUtcNow().UtcDateTime;
        var by = new MembershipSuspicion(_self.ToParsableString(), now);
        var dead = content
            .Silos.Where(IsGone)
            .Select(row => row with { Status = SiloStatus.Dead, Suspicions = [.. row.Suspicions ?? [], by] })
            .ToList();
        if (dead.Count == 0)
            return content;
        var next = content.Next(content.Version + 1, dead);
        _file.Write(next);
        foreach (var row in dead)
            LogDead(row.SiloName, row.Silo);
        return next;
    }

    [LoggerMessage(
        EventId = 9001,
        Level = LogLevel.Information,
        Message = "The process of node {Node} ({Silo}) has ended; declared the node dead"
    )]
    private partial void LogDead(string? node, string silo);
}
