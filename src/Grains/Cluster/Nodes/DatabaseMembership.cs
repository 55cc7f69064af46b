using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ring;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// Joins this node to the database, and keeps its view of the catalog fresh. Each round is idempotent. It runs
/// the <see cref="NodeRegistration"/>. Then one live node creates the default and system keyspaces, once all bootstrap
/// nodes are up.
/// </summary>
internal sealed class DatabaseMembership(
    NodeOptions node,
    NodeRegistration registration,
    CatalogCache catalog,
    CutOffRegion cutOff,
    KeyspaceCatalog keyspaces,
    HealthMonitor health,
    BuiltInSagas sagas,
    SagaHomes sagaHomes,
    LiveNodes live,
    NodeHints hints,
    SharedSettings settings,
    TimeProvider time,
    ILogger<DatabaseMembership> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan RoundWhileJoining = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RoundWhenJoined = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestRound = TimeSpan.FromSeconds(10);

    /// <summary>Every start waits a little, for reasons that read like errors. Only a longer wait is logged.</summary>
    private static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _firstReady = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _notReady = "the node is starting";
    private string? _logged;
    private long? _firstRound;

    /// <summary>What the log has said of each unfinished keyspace. One may wait for a lost node for days.</summary>
    private readonly Dictionary<string, string> _unfinished = new(StringComparer.Ordinal);

    /// <summary>Why the node is not ready; null if it is.</summary>
    public string? NotReady => _notReady;

    /// <summary>Completes when the node becomes ready for the first time.</summary>
    public Task FirstReady => _firstReady.Task;

    private bool IsJoining =>
        _notReady is not null && catalog.Current?.FindNode(node.Name) is not { State: NodeState.Removed };

    protected override void OnStopping() => _notReady = "the node is stopping";

    protected override TimeSpan Period => IsJoining ? Continuous : RoundWhenJoined;

    protected override bool BeginsAtOnce => true;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        _firstRound ??= Time.GetTimestamp();
        string? notReady;
        try
        {
            using var round = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            round.CancelAfter(LongestRound);
            notReady = await JoinAsync(round.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return;
        }
        catch (Exception exception)
        {
            notReady =
                await cutOff.IsReadyAsync().WaitAsync(stopping) ? null
                : exception is GrainDbException ? exception.AsDetail()
                : $"the catalog does not respond: {exception.WithCauses()}";
        }

        notReady ??= live.IsConnecting ? "connecting to the other regions" : null;
        _notReady = notReady;
        if (notReady != _logged && (FirstReady.IsCompleted || Time.GetElapsedTime(_firstRound.Value) >= UsualWait))
        {
            _logged = notReady;
            DatabaseMembershipLog.Changed(Logger, notReady ?? "ready");
        }

        if (IsJoining)
            await Task.Delay(RoundWhileJoining, Time, stopping);
        else
            _firstReady.TrySetResult();
    }

    private async Task<string?> JoinAsync(CancellationToken cancellationToken)
    {
        if (await registration.JoinAsync(settings.For, HasHints, cancellationToken) is { } refusal)
            return refusal;
        var snapshot = catalog.Current!;
        if (live.HasLinks && snapshot.RegionOf(node.Name) is { } region && region != node.Region)
            return $"the database has this node in region {region}, "
                + $"but its membership is that of region {node.Region}; run migrate-membership with --region {region}";
        settings.Compare(snapshot);
        health.Observe(new HealthInput.Members([.. snapshot.Members.Select(row => row.Name)], snapshot.Lost));

        if (snapshot.FirstLive(live.IsUp, live.HasRemoteNodes) == node.Name)
            await FinishKeyspacesAsync(snapshot, cancellationToken);
        await registration.ForgetDeletedAsync(snapshot);
        sagas.Follow(catalog.Current!);
        if (snapshot.RunningJob is { Job.Kind: BackupJobKind.Restore })
            return null; // it may be replacing the keyspaces of the first start, and its operator must reach the node
        var missing = node.BootstrapNodes.Where(name => snapshot.FindNode(name) is null).ToList();
        if (
            catalog.Current is { Catalog.IsFresh: false } current
            && current.FindKeyspace(SystemKeyspaces.Default) is not { State: KeyspaceState.Creating }
        )
            return HasOnlyDefaults(current) ? FindMissingKeyspace(current) : null;
        return missing.Count > 0
            ? $"waiting for bootstrap nodes to create the database; missing: {string.Join(", ", missing)}"
            : "the default keyspace is being created";
    }

    /// <summary>
    /// Whether the database has only the keyspaces of its first start. A node of a database in use is ready even while
    /// a new system keyspace is being created.
    /// </summary>
    private static bool HasOnlyDefaults(CatalogSnapshot snapshot) => snapshot.KeyspaceRows.All(IsOfFirstStart);

    private bool HasHints() => hints.Store is not { Count: 0 };

    private static bool IsOfFirstStart(KeyspaceRow row) =>
        row.Keyspace.IsSystem || row.Keyspace.Name is SystemKeyspaces.Default or SystemKeyspaces.Cache;

    private static string? FindMissingKeyspace(CatalogSnapshot snapshot) =>
        SystemKeyspaces.Later.FirstOrDefault(keyspace => snapshot.FindActive(keyspace.Name) is null) is { } later
            ? $"keyspace {later.Name} is being created"
        : !snapshot.Catalog.HadCache ? $"the keyspace '{SystemKeyspaces.Cache}' is being created"
        : null;

    private async Task FinishKeyspacesAsync(CatalogSnapshot snapshot, CancellationToken cancellationToken)
    {
        // The node's start does not wait for the next tick of the KeyspaceJob.
        foreach (
            var row in snapshot.KeyspaceRows.Where(row => row.State == KeyspaceState.Creating && IsOfFirstStart(row))
        )
            await FinishKeyspaceAsync(row.Keyspace, cancellationToken);
        if (snapshot.Catalog.IsFresh && node.BootstrapNodes.All(name => snapshot.FindNode(name) is not null))
            await keyspaces.EnsureAsync(SystemKeyspaces.DefaultKeyspace, cancellationToken);

        foreach (
            var later in SystemKeyspaces
                .Later.Concat(BackupCleanUp.MissingDefaults(snapshot))
                .Concat(sagaHomes.Needed(snapshot))
        )
        {
            if (
                snapshot.FindKeyspace(later.Name) is null
                && !snapshot.IsBeingRestored(later.Name)
                && catalog.Current is { Catalog.IsFresh: false }
            )
                await FinishKeyspaceAsync(later, cancellationToken);
        }

        if (
            catalog.Current is { Catalog: { IsFresh: false, HadCache: false } }
            && await FinishKeyspaceAsync(SystemKeyspaces.CacheKeyspace, cancellationToken)
        )
            await RecordCacheAsync(cancellationToken);
        if (catalog.Current is { Catalog: { HadCache: true, AwaitedNodes: not null } waiting } now && HasCopies(now))
            await catalog.TryChangeAsync(now, waiting with { AwaitedNodes = null }, [], cancellationToken);
    }

    /// <summary>Whether the <see cref="FirstCopies"/> are there.</summary>
    private static bool HasCopies(CatalogSnapshot snapshot)
    {
        var few = PlacementPlanner.FindFewReplicas(snapshot).ToHashSet(StringComparer.Ordinal);
        return FirstCopies.HasNodes(snapshot)
            && !snapshot.Ranges.Any(range => RangeStatusBuilder.LacksReplicas(snapshot, range, few));
    }

    /// <summary>Records that the cache keyspace was created once. From then on clients may delete it.</summary>
    private async Task RecordCacheAsync(CancellationToken cancellationToken)
    {
        while (catalog.Current is { Catalog: { HadCache: false } row } snapshot)
            await catalog.TryChangeAsync(snapshot, row with { HadCache = true }, [], cancellationToken);
    }

    /// <summary>
    /// Completes a keyspace. If that is impossible now, for example because a node is down, the round continues without
    /// it.
    /// </summary>
    /// <returns>True if the keyspace is complete, or if clients already use its name.</returns>
    private async Task<bool> FinishKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        try
        {
            await keyspaces.EnsureAsync(keyspace, cancellationToken);
            _unfinished.Remove(keyspace.Name);
            return true;
        }
        catch (GrainDbException exception) when (exception.Failure.Code == ErrorCode.KeyspaceExists)
        {
            return true;
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            if (_unfinished.GetValueOrDefault(keyspace.Name) != exception.Message)
                KeyspaceJob.LogUnfinished(Logger, keyspace.Name, exception.Message);
            _unfinished[keyspace.Name] = exception.Message;
            return false;
        }
    }
}

/// <summary>Log messages of joining: event ids 1200–1299.</summary>
internal static partial class DatabaseMembershipLog
{
    [LoggerMessage(1200, LogLevel.Information, "readiness: {State}")]
    public static partial void Changed(ILogger logger, string state);
}
