using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Keyspaces;

/// <summary>
/// Keyspaces as rows of the catalog. Creating one: (1) one conditional write adds the keyspace, marked as being
/// created, with its range descriptors and the ids of their replicas; (2) the nodes make their empty replicas, those
/// that are up and enough for every range to serve; (3) a second conditional write shows the keyspace. A node that was
/// down finds later that its replicas are missing, and they are replaced as after the loss of a disk. Deleting: (1) a
/// conditional write hides it; (2) its ranges are closed: they commit no more transactions, and what they decided is
/// carried out there, so that a range that is gone had nothing left to tell but aborts; a second write says so; (3)
/// every node ends its leaders and never lets these ranges lead again, so that nothing can be acknowledged by a range
/// that is about to go, whoever still routes to it; (4) a third write removes the rows, and the nodes then remove
/// replicas that no row names. A crash in between leaves the mark: the same request, or one of the live nodes, goes on.
/// The stamp of a request that may be repeated is stored with the first write. A deletion cannot be taken back, and (2)
/// needs a majority of every range, so it does not begin without them.
/// </summary>
internal sealed class KeyspaceCatalog(
    NodeOptions node,
    MetaRequests meta,
    KeyspaceReplicas replicas,
    LiveNodes live,
    RangeCalls calls,
    MajorityCheck majorities,
    HybridLogicalClock clock,
    TimeProvider time
) : IKeyspaceCatalog
{
    /// <summary>
    /// How long a change that may have begun is carried on through failures, such as of a node that died and is not
    /// declared dead yet. After that its caller is told that it is not finished.
    /// </summary>
    private static readonly TimeSpan CompletionTimeout = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long one range may take to close. One that has no quorum keeps its keyspace: it may have decided what others
    /// wait for.
    /// </summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(8);

    /// <summary>Ranges that are closed at a time.</summary>
    private const int MaxClosing = 16;

    public async Task<IReadOnlyList<KeyspaceDescriptor>> ListAsync(CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshUnlessCutOffAsync(cancellationToken);
        return
        [
            .. snapshot
                .KeyspaceRows.Where(row => row.State == KeyspaceState.Active)
                .Select(row => row.Keyspace)
                .OrderBy(keyspace => keyspace.Name, StringComparer.Ordinal),
        ];
    }

    public async Task<KeyspaceDescriptor?> GetAsync(string name, CancellationToken cancellationToken) =>
        (await meta.RefreshAsync(cancellationToken)).FindActive(name)?.Keyspace;

    /// <remarks>
    /// The nodes make replicas only for the data directories that are in the very view in which the keyspace is still
    /// being created. A node that lost its disk and registered before that view makes them anew, which is safe since
    /// nobody leads them before the keyspace is shown, and showing it is conditional on the view. One that lost its
    /// disk later refuses whoever comes late with an old view: by then its replica may have promised and acknowledged.
    /// </remarks>
    public async Task<KeyspaceChange> CreateAsync(
        KeyspaceDescriptor keyspace,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        if (KeyspaceRules.Check(keyspace) is { } invalid)
            throw new GrainDbException(invalid);
        if (
            keyspace is { Family: KeyspaceFamily.Strong, Regions: null }
            && live.HasRemoteNodes
            && await meta.RefreshAsync(cancellationToken) is { Rings.Count: > 1 } snapshot
            && snapshot.FindKeyspace(keyspace.Name) is null
        )
        {
            var regions = RegionRings.Of(snapshot).DataRegions;
            throw Failed(
                ErrorCode.InvalidRequest,
                $"regions.home is missing: the database has the regions {string.Join(", ", regions)}, "
                    + $"so a strong keyspace needs a home, such as \"regions\":{{\"home\":\"{regions[0]}\"}}"
            );
        }

        return await EnsureAsync(
            keyspace with
            {
                RestoredTo = default,
            },
            KeyspacePlacement.Starts(keyspace),
            idempotency,
            CompletionTimeout,
            cancellationToken
        );
    }

    /// <summary>
    /// Creates a keyspace of the database's own, or finishes one that was begun. One attempt: the caller comes again.
    /// </summary>
    public Task<KeyspaceChange> EnsureAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken) =>
        EnsureAsync(keyspace, KeyspacePlacement.Starts(keyspace), idempotency: null, TimeSpan.Zero, cancellationToken);

    /// <summary>
    /// Creates a keyspace for a restore, with the ranges that it had. It stays hidden, because it has
    /// <see cref="KeyspaceDescriptor.RestoredTo"/>. One attempt.
    /// </summary>
    public Task<KeyspaceChange> CreateHiddenAsync(
        KeyspaceDescriptor keyspace,
        byte[][] starts,
        CancellationToken cancellationToken
    ) =>
        EnsureAsync(
            keyspace,
            KeyspacePlacement.WithCuts(keyspace, starts),
            idempotency: null,
            TimeSpan.Zero,
            cancellationToken
        );

    private async Task<KeyspaceChange> EnsureAsync(
        KeyspaceDescriptor keyspace,
        byte[][] starts,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var repeated = await FindRepeatedAsync(idempotency, cancellationToken);
        var begun = repeated is not null;
        var budget = new TimeBudget(time, timeout);
        while (true)
        {
            try
            {
                var snapshot = await meta.RefreshAsync(cancellationToken);
                var existing = snapshot.FindKeyspace(keyspace.Name);
                if (repeated is { } original && existing is not { State: KeyspaceState.Creating })
                    return new KeyspaceChange(
                        KeyspaceAnswer.Decode(original, keyspace.SplitKeys),
                        Created: true,
                        IsRepeated: true
                    );
                if (IsReservedForRestore(snapshot, existing, keyspace))
                    throw Failed(ErrorCode.Unavailable, $"keyspace '{keyspace.Name}' is being restored");
                if (existing is null)
                {
                    var change = await TryBeginAsync(snapshot, keyspace, starts, idempotency, cancellationToken);
                    repeated = change.Repeated;
                    begun |= change.IsDone || repeated is not null;
                    continue;
                }

                if (existing.IsGoing)
                    throw await BeingDeletedAsync(snapshot, existing, cancellationToken);
                if (!KeyspaceRules.SameConfiguration(existing.Keyspace, keyspace))
                    throw Failed(
                        ErrorCode.KeyspaceExists,
                        $"keyspace '{keyspace.Name}' exists with another configuration"
                    );
                if (existing.State is KeyspaceState.Active or KeyspaceState.Restoring)
                    return new KeyspaceChange(existing.Keyspace, begun, IsRepeated: false);
                if (await TryPlaceAgainAsync(snapshot, existing, cancellationToken))
                    continue;
                await replicas.MakeAsync(snapshot, existing, cancellationToken);
                begun |= await TryShowAsync(snapshot, existing, cancellationToken);
            }
            catch (Exception exception) when (begun || IsUnknown(exception))
            {
                begun = true;
                await PauseAsync(exception, budget, $"keyspace '{keyspace.Name}' is being created", cancellationToken);
            }
        }
    }

    /// <remarks>
    /// After a write without an answer the patch is applied once more, to what is there then: it sets values, so twice
    /// is once.
    /// </remarks>
    public async Task<KeyspaceChange> UpdateAsync(
        string name,
        KeyspacePatch patch,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        var repeated = await FindRepeatedAsync(idempotency, cancellationToken);
        var mayBeChanged = false;
        var budget = new TimeBudget(time, CompletionTimeout);
        while (true)
        {
            try
            {
                var snapshot = await meta.RefreshAsync(cancellationToken);
                if (repeated is { } original)
                    return Updated(
                        KeyspaceAnswer.Decode(original, snapshot.FindKeyspace(name)?.Keyspace.SplitKeys ?? []),
                        patch,
                        isRepeated: true
                    );
                var changed = KeyspacePatches.Apply(snapshot, name, patch);
                var change = await meta.TryChangeAsync(
                    snapshot,
                    snapshot.Catalog,
                    RowsOfUpdate(snapshot, changed, patch),
                    KeyspaceAnswer.Put(idempotency, changed),
                    cancellationToken
                );
                if (change.IsDone)
                    return Updated(changed, patch, isRepeated: false);
                repeated = change.Repeated;
            }
            catch (Exception exception) when (mayBeChanged || IsUnknown(exception))
            {
                mayBeChanged = true;
                await PauseAsync(exception, budget, $"keyspace '{name}' may be changed", cancellationToken);
            }
        }
    }

    private static KeyspaceChange Updated(KeyspaceDescriptor keyspace, KeyspacePatch patch, bool isRepeated) =>
        new(keyspace, Created: false, isRepeated)
        {
            Operation = patch.Regions is null ? null : OperationRow.IdOfRegions(keyspace),
        };

    /// <summary>
    /// New regions begin an operation. Leaders and the balancer derive its splits and moves from the keyspace's row.
    /// </summary>
    private IEnumerable<MetaChange> RowsOfUpdate(MetaSnapshot snapshot, KeyspaceDescriptor changed, KeyspacePatch patch)
    {
        var row = MetaChange.Put(changed, KeyspaceState.Active);
        if (patch.Regions is null)
            return [row];
        var operation = new OperationRow(
            OperationRow.IdOfRegions(changed),
            OperationKind.Regions,
            Node: null,
            time.GetUtcNow()
        )
        {
            Keyspace = changed.Name,
        };
        var key = MetaRows.OperationKey(operation.Id);
        return [row, MetaChange.Put(key, operation), .. OperationRow.ForgetOld(snapshot).Where(old => old.Key != key)];
    }

    public Task<KeyspaceChange> DeleteAsync(
        string name,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => DeleteAsync(name, deleted: null, idempotency, CompletionTimeout, cancellationToken);

    /// <summary>
    /// Goes on with a deletion that was begun, and leaves a later keyspace of the same name alone. One attempt: the
    /// caller comes again.
    /// </summary>
    public Task<KeyspaceChange> FinishDeletingAsync(KeyspaceMap going, CancellationToken cancellationToken) =>
        DeleteAsync(going.Keyspace.Name, going, idempotency: null, TimeSpan.Zero, cancellationToken);

    private async Task<KeyspaceChange> DeleteAsync(
        string name,
        KeyspaceMap? deleted,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var repeated = await FindRepeatedAsync(idempotency, cancellationToken);
        var budget = new TimeBudget(time, timeout);
        while (true)
        {
            KeyspaceMap? asked = null;
            try
            {
                var snapshot = await meta.RefreshAsync(cancellationToken);
                // It may have been created again since the first request, and must then stay.
                if (repeated is { } original && snapshot.FindKeyspace(name) is not { IsGoing: true })
                    return new KeyspaceChange(KeyspaceAnswer.Decode(original, []), Created: false, IsRepeated: true);
                if (deleted is not null && !IsThere(snapshot, deleted))
                    return new KeyspaceChange(deleted.Keyspace, Created: false, IsRepeated: false);
                var existing = snapshot.FindKeyspace(name) is { IsGoing: true } going
                    ? going
                    : Existing(snapshot, name);
                asked = existing;
                if (existing.State != KeyspaceState.Closed)
                {
                    if (existing.IsGoing)
                        deleted = existing;
                    await majorities.RequireAsync(
                        view => view.FindKeyspace(name) is { State: not KeyspaceState.Closed } map ? map.Ranges : [],
                        existing.IsGoing
                            ? "the nodes finish that when every range has a majority"
                            : $"keyspace '{name}' is not deleted, because every range needs a majority for that",
                        cancellationToken
                    );
                }

                if (!existing.IsGoing)
                {
                    var change = await meta.TryChangeAsync(
                        snapshot,
                        snapshot.Catalog,
                        [MetaChange.Put(existing.Keyspace, KeyspaceState.Deleting)],
                        KeyspaceAnswer.Put(idempotency, existing.Keyspace),
                        cancellationToken
                    );
                    repeated = change.Repeated;
                    if (change.IsDone)
                        deleted = existing;
                    continue;
                }

                deleted = existing;
                if (existing.State == KeyspaceState.Deleting)
                {
                    if (await TryCloseAsync(existing, cancellationToken))
                        await meta.TryChangeAsync(
                            snapshot,
                            snapshot.Catalog,
                            [MetaChange.Put(existing.Keyspace, KeyspaceState.Closed)],
                            cancellationToken
                        );
                    continue;
                }

                await replicas.RetireAsync(snapshot, existing, cancellationToken);
                var (rows, isLast) = KeyspaceRemoval.Next(snapshot, existing);
                if (await meta.TryChangeAsync(snapshot, snapshot.Catalog, rows, cancellationToken) && isLast)
                    return new KeyspaceChange(deleted.Keyspace, Created: false, IsRepeated: repeated is not null);
            }
            catch (Exception exception) when (deleted is not null || IsUnknown(exception))
            {
                deleted ??= asked;
                await PauseAsync(exception, budget, $"keyspace '{name}' is being deleted", cancellationToken);
            }
        }
    }

    private async Task<GrainDbException> BeingDeletedAsync(
        MetaSnapshot snapshot,
        KeyspaceMap going,
        CancellationToken cancellationToken
    )
    {
        var detail = $"keyspace '{going.Keyspace.Name}' is being deleted";
        return Failed(
            ErrorCode.Unavailable,
            going.State == KeyspaceState.Deleting
            && await majorities.FindLossAsync(snapshot, going.Ranges, cancellationToken) is var (_, loss)
                ? $"{detail}, which waits for a majority: {loss}"
                : detail
        );
    }

    /// <summary>Whether a restore has the name, and the caller is not this restore.</summary>
    private static bool IsReservedForRestore(MetaSnapshot snapshot, KeyspaceMap? existing, KeyspaceDescriptor wanted) =>
        existing is null
            ? wanted.RestoredTo.IsZero && snapshot.IsBeingRestored(wanted.Name)
            : existing
                is { State: KeyspaceState.Creating or KeyspaceState.Restoring, Keyspace.RestoredTo.IsZero: false }
                && existing.Keyspace.RestoredTo != wanted.RestoredTo;

    /// <summary>Not another one of the same name that was created since. A forced failover leaves it there.</summary>
    private static bool IsThere(MetaSnapshot snapshot, KeyspaceMap map) =>
        snapshot.FindKeyspace(map.Keyspace.Name)?.Keyspace.CreatedAt == map.Keyspace.CreatedAt;

    private static bool IsUnknown(Exception exception) =>
        exception is GrainDbException { Failure.Outcome: Outcome.Unknown };

    /// <summary>
    /// Waits before the next attempt of a change that may have begun; each looks first at what is there.
    /// </summary>
    /// <exception cref="GrainDbException">There is no time for another one.</exception>
    private async Task PauseAsync(
        Exception exception,
        TimeBudget budget,
        string unfinished,
        CancellationToken cancellationToken
    )
    {
        if (!budget.IsOver)
            await Task.Delay(PauseAfterFailure, time, cancellationToken)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
        if (cancellationToken.IsCancellationRequested || budget.IsOver)
            throw Unfinished($"{unfinished}: {exception.AsDetail()}");
    }

    private async Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => idempotency is null ? null : await meta.FindRepeatedAsync(idempotency, cancellationToken);

    private async Task<MetaChangeResult> TryBeginAsync(
        MetaSnapshot snapshot,
        KeyspaceDescriptor keyspace,
        byte[][] starts,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        if (snapshot.KeyspaceRows.Count >= KeyspaceLimits.MaxKeyspaces)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"the database has {KeyspaceLimits.MaxKeyspaces} keyspaces, which is the limit"
            );
        var region = RegionRules.RegionForNew(snapshot, keyspace.Name, node.Region);
        var factor = FactorIn(snapshot, keyspace, region);
        clock.TryReceive(snapshot.Version); // behind the deletion of an earlier keyspace of the name
        keyspace = keyspace with
        {
            HasDefaultReplicationFactor = keyspace.ReplicationFactor == KeyspaceDescriptor.DefaultReplicationFactor,
            ReplicationFactor = factor,
            CreatedAt = clock.Now(),
        };
        var down = await replicas.FindDownAsync(snapshot, cancellationToken);
        var ranges = KeyspacePlacement.Place(snapshot, keyspace, region, starts, down);
        if (KeyspacePlacement.FindStarved(keyspace.Family, ranges, down) is { } starved)
            throw TooFewUp(snapshot, keyspace, starved, down);
        var (catalog, rows) = RowsOfNew(snapshot, keyspace, ranges);
        return await meta.TryChangeAsync(
            snapshot,
            catalog,
            rows,
            KeyspaceAnswer.Put(idempotency, keyspace),
            cancellationToken
        );
    }

    /// <summary>The replication factor of a new keyspace.</summary>
    /// <exception cref="GrainDbException">Its regions cannot hold it.</exception>
    private static int FactorIn(MetaSnapshot snapshot, KeyspaceDescriptor keyspace, string region)
    {
        if (keyspace.Regions is { } regions)
        {
            return RegionRules.CheckIn(snapshot, keyspace) is { } unfit ? throw new GrainDbException(unfit)
                : keyspace.ReplicationFactor == KeyspaceDescriptor.DefaultReplicationFactor
                    ? RegionRules.DefaultFactor(RegionRings.Of(snapshot), regions)
                : keyspace.ReplicationFactor;
        }

        if (snapshot.Rings.GetValueOrDefault(region) is not { } ring)
            throw Failed(ErrorCode.Unavailable, $"region {region} has no active node");
        var factor = KeyspaceRules.FactorFor(keyspace, ring.Nodes.Count);
        return factor <= ring.Nodes.Count
            ? factor
            : throw Failed(
                ErrorCode.InvalidRequest,
                $"replicationFactor {factor}: region {region} has {ring.Nodes.Count} active nodes, "
                    + "and each replica needs one of its own"
            );
    }

    private GrainDbException TooFewUp(
        MetaSnapshot snapshot,
        KeyspaceDescriptor keyspace,
        RangeDescriptor range,
        IReadOnlySet<string> down
    )
    {
        var nodes = range
            .Nodes.Select(snapshot.RegionOf)
            .Distinct(StringComparer.Ordinal)
            .SelectMany(region => snapshot.Rings[region!].Nodes)
            .Select(member => member.Name)
            .ToList();
        var missing = nodes.FindAll(down.Contains);
        return Failed(
            missing.Exists(name => live.UnreachableRegionOf(name) is not null)
                ? ErrorCode.RegionUnreachable
                : ErrorCode.Unavailable,
            $"replicationFactor {keyspace.ReplicationFactor} needs "
                + $"{KeyspacePlacement.RequiredReplicas(keyspace.Family, range.Replicas.Length)} nodes that are up, "
                + $"and {nodes.Count - missing.Count} of {nodes.Count} are; down: {string.Join(", ", missing)}"
        );
    }

    /// <summary>
    /// Nodes died before they made their replicas, so many that a range could not be led before they are back, if ever:
    /// live ones take their places. Nobody leads a range of a keyspace that is being created, so there is nothing to
    /// lose. The ranges get new ids, and what was made for the old ones goes as after a deletion.
    /// </summary>
    /// <returns>Whether it was tried: look again.</returns>
    private async Task<bool> TryPlaceAgainAsync(
        MetaSnapshot snapshot,
        KeyspaceMap map,
        CancellationToken cancellationToken
    )
    {
        if (RegionRules.RegionOf(snapshot, map) is not { } region)
            return false;
        var down = await replicas.FindDownAsync(snapshot, cancellationToken);
        if (KeyspacePlacement.FindStarved(map.Keyspace.Family, map.Ranges, down) is null)
            return false;
        var ranges = KeyspacePlacement.Place(
            snapshot,
            map.Keyspace,
            region,
            [.. map.Ranges.Select(range => range.Start)],
            down
        );
        if (
            KeyspacePlacement.FindStarved(map.Keyspace.Family, ranges, down) is not null
            || ranges.Zip(map.Ranges).Any(pair => pair.First.Replicas.Length < pair.Second.Replicas.Length)
        )
            return false;
        var (catalog, rows) = RowsOfNew(snapshot, map.Keyspace, ranges);
        await meta.TryChangeAsync(
            snapshot,
            catalog,
            map.Ranges.Select(range => MetaChange.Delete(MetaRows.RangeKey(range.Id))).Concat(rows),
            cancellationToken
        );
        return true;
    }

    /// <summary>The rows of a keyspace that is being created.</summary>
    private static (CatalogRow Catalog, IEnumerable<MetaChange> Rows) RowsOfNew(
        MetaSnapshot snapshot,
        KeyspaceDescriptor keyspace,
        RangeDescriptor[] ranges
    )
    {
        var rows = ranges
            .Select(range => MetaChange.Put(MetaRows.RangeKey(range.Id), range))
            .Prepend(MetaChange.Put(keyspace, KeyspaceState.Creating));
        return (snapshot.Catalog with { NextRangeId = snapshot.Catalog.NextRangeId + ranges.Length }, rows);
    }

    /// <summary>
    /// Returns false if another node has closed the ranges meanwhile. They then get no leader, and this node would wait
    /// for one in vain.
    /// </summary>
    private async Task<bool> TryCloseAsync(KeyspaceMap map, CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var closing = CloseRangesAsync(map, ending.Token);
        closing.Ignore();
        try
        {
            while (await Task.WhenAny(closing, Task.Delay(PauseAfterFailure, time, ending.Token)) != closing)
            {
                var snapshot = await meta.RefreshAsync(cancellationToken);
                if (
                    !IsThere(snapshot, map)
                    || snapshot.FindKeyspace(map.Keyspace.Name)!.State != KeyspaceState.Deleting
                )
                    return false;
            }

            await closing;
            return true;
        }
        finally
        {
            await ending.CancelAsync();
        }
    }

    private async Task CloseRangesAsync(KeyspaceMap map, CancellationToken cancellationToken)
    {
        if (map.Keyspace.Family != KeyspaceFamily.Strong)
            return;
        await Parallel.ForEachAsync(
            map.Ranges,
            new ParallelOptions { MaxDegreeOfParallelism = MaxClosing, CancellationToken = cancellationToken },
            async (range, cancellation) =>
            {
                var failure = await calls.RunAsync(
                    _ => calls.Leader(range.Id).CloseAsync(),
                    isWrite: false,
                    waitsForLeader: true,
                    CloseTimeout,
                    cancellation
                );
                if (failure is not null)
                    throw new GrainDbException(failure);
            }
        );
    }

    private Task<bool> TryShowAsync(MetaSnapshot snapshot, KeyspaceMap map, CancellationToken cancellationToken) =>
        meta.TryChangeAsync(
            snapshot,
            snapshot.Catalog,
            [
                MetaChange.Put(
                    map.Keyspace,
                    map.Keyspace.RestoredTo.IsZero ? KeyspaceState.Active : KeyspaceState.Restoring
                ),
            ],
            cancellationToken
        );

    private static KeyspaceMap Existing(MetaSnapshot snapshot, string name)
    {
        var map = snapshot.FindKeyspace(name) ?? throw NotThere(name);
        return map.Keyspace.IsSystem
            ? throw Failed(ErrorCode.Forbidden, $"keyspace '{name}' belongs to the system")
            : map;
    }

    private static GrainDbException NotThere(string name) =>
        Failed(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{name}'");

    private static GrainDbException Unfinished(string detail) => new(Failure.Unknown(ErrorCode.OutcomeUnknown, detail));

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
