using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Jobs.Keyspaces;

/// <summary>
/// The requests for keyspaces. One that creates or deletes makes the first write, and then takes the steps of the
/// <see cref="KeyspaceJob"/> itself, so that its answer tells the result.
/// </summary>
internal sealed class KeyspaceCatalog(
    INodes nodes,
    MetaRequests catalog,
    KeyspaceJob job,
    KeyspaceReplicas replicas,
    MajorityCheck majorities,
    WalOptions wal,
    HybridLogicalClock clock,
    TimeProvider time
) : IKeyspaceCatalog
{
    /// <summary>
    /// How long a change that may have begun is carried on through failures, such as of a node that died and is not
    /// declared dead yet. After that its caller is told that it is not finished.
    /// </summary>
    private static readonly TimeSpan CompletionTimeout = TimeSpan.FromSeconds(8);

    /// <summary>
    /// How long a deletion waits for the keyspace's last backup, so that its name is usually free at the answer.
    /// </summary>
    private static readonly TimeSpan BackupWait = TimeSpan.FromSeconds(4);

    /// <summary>A node that has died, and still counts as up, delays a creation by so much.</summary>
    private static readonly TimeSpan AnnounceTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(200);

    public async Task<IReadOnlyList<KeyspaceDescriptor>> ListAsync(CancellationToken cancellationToken)
    {
        var snapshot = await catalog.RefreshUnlessCutOffAsync(cancellationToken);
        return
        [
            .. snapshot
                .KeyspaceRows.Where(row => row.State == KeyspaceState.Active)
                .Select(row => row.Keyspace)
                .OrderBy(keyspace => keyspace.Name, StringComparer.Ordinal),
        ];
    }

    public async Task<KeyspaceDescriptor?> GetAsync(string name, CancellationToken cancellationToken) =>
        (await catalog.RefreshAsync(cancellationToken)).FindActive(name)?.Keyspace;

    public bool Repeats(KeyspaceDescriptor requested, KeyspaceDescriptor existing) =>
        KeyspaceRules.Check(requested) is null && KeyspaceRules.SameConfiguration(existing, requested);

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
            && nodes.HasLinkedRegions
            && await catalog.RefreshAsync(cancellationToken) is { Rings.Count: > 1 } snapshot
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

        var change = await EnsureAsync(
            keyspace with
            {
                RestoredTo = default,
                Indexes = null,
                UniqueRules = null,
                FirstSplitKeysDigest = null,
            },
            KeyspacePlacement.Starts(keyspace),
            idempotency,
            CompletionTimeout,
            cancellationToken
        );

        // An eventual keyspace also serves without a majority. A node could then no longer look it up.
        if (change.Created && keyspace.Family == KeyspaceFamily.Eventual)
            await nodes.AnnounceAsync(AnnounceTimeout, time);
        return change;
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
                var snapshot = await catalog.RefreshAsync(cancellationToken);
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

                // The answer for repetitions was stored before LedAfter was known, and this one must equal it.
                if (existing.State is KeyspaceState.Active or KeyspaceState.Restoring)
                    return new KeyspaceChange(existing.Keyspace with { LedAfter = default }, begun, IsRepeated: false);
                begun |= await job.AdvanceAsync(snapshot, existing, cancellationToken);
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
                var snapshot = await catalog.RefreshAsync(cancellationToken);
                if (repeated is { } original)
                    return Updated(
                        KeyspaceAnswer.Decode(
                            original,
                            patch.SplitKeys ?? snapshot.FindKeyspace(name)?.Keyspace.SplitKeys ?? []
                        ),
                        patch,
                        isRepeated: true
                    );
                var changed = KeyspacePatches.Apply(snapshot, name, patch);
                var change = await catalog.TryChangeAsync(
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
    private IEnumerable<MetaChange> RowsOfUpdate(
        CatalogSnapshot snapshot,
        KeyspaceDescriptor changed,
        KeyspacePatch patch
    )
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
    ) => DeleteAsync(name, deleted: null, skipsBackup: false, idempotency, CompletionTimeout, cancellationToken);

    public Task<KeyspaceChange> DeleteWithoutBackupAsync(
        string name,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => DeleteAsync(name, deleted: null, skipsBackup: true, idempotency, CompletionTimeout, cancellationToken);

    /// <summary>
    /// Goes on with a deletion that was begun, and leaves a later keyspace of the same name alone. One attempt: the
    /// caller comes again.
    /// </summary>
    public Task<KeyspaceChange> FinishDeletingAsync(KeyspaceMap going, CancellationToken cancellationToken) =>
        DeleteAsync(
            going.Keyspace.Name,
            going,
            skipsBackup: false,
            idempotency: null,
            TimeSpan.Zero,
            cancellationToken
        );

    private async Task<KeyspaceChange> DeleteAsync(
        string name,
        KeyspaceMap? deleted,
        bool skipsBackup,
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
                var snapshot = await catalog.RefreshAsync(cancellationToken);
                // It may have been created again since the first request. That one must stay, or get its own backup.
                if (
                    repeated is { } answer
                    && KeyspaceAnswer.Decode(answer, []) is var original
                    && (
                        snapshot.FindKeyspace(name) is not { IsGoing: true } now
                        || now.Keyspace.CreatedAt != original.CreatedAt
                    )
                )
                    return new KeyspaceChange(original, Created: false, IsRepeated: true);
                if (deleted is not null && !KeyspaceJob.IsThere(snapshot, deleted))
                    return new KeyspaceChange(deleted.Keyspace, Created: false, IsRepeated: false);
                var existing = snapshot.FindKeyspace(name) is { IsGoing: true } going
                    ? going
                    : Existing(snapshot, name);
                asked = existing;
                if (!existing.IsGoing)
                {
                    await job.RequireMajoritiesAsync(
                        existing,
                        $"keyspace '{name}' is not deleted, because every range needs a majority for that",
                        cancellationToken,
                        new DeletionRoom(existing.Ranges, wal)
                    );
                    var change = await catalog.TryChangeAsync(
                        snapshot,
                        snapshot.Catalog,
                        [Hide(existing.Keyspace, awaitsBackup: snapshot.HasBackupSchedule && !skipsBackup)],
                        KeyspaceAnswer.Put(idempotency, existing.Keyspace),
                        cancellationToken
                    );
                    repeated = change.Repeated;
                    if (change.IsDone)
                        deleted = existing;
                    continue;
                }

                deleted = existing;
                if (existing.AwaitsBackup && skipsBackup)
                {
                    // With its stamp, a repetition of this request cannot erase a later keyspace of the name.
                    var change = await catalog.TryChangeAsync(
                        snapshot,
                        snapshot.Catalog,
                        [Hide(existing.Keyspace, awaitsBackup: false)],
                        repeated is null ? KeyspaceAnswer.Put(idempotency, existing.Keyspace) : null,
                        cancellationToken
                    );
                    repeated ??= change.Repeated;
                    continue;
                }

                if (
                    existing.AwaitsBackup
                        ? await AwaitBackupAsync(budget, cancellationToken)
                        : await job.AdvanceAsync(snapshot, existing, cancellationToken)
                )
                    return new KeyspaceChange(deleted.Keyspace, Created: false, IsRepeated: repeated is not null)
                    {
                        AwaitsBackup = existing.AwaitsBackup,
                    };
            }
            catch (Exception exception) when (deleted is not null || IsUnknown(exception))
            {
                deleted ??= asked;
                await PauseAsync(exception, budget, $"keyspace '{name}' is being deleted", cancellationToken);
            }
        }
    }

    private MetaChange Hide(KeyspaceDescriptor keyspace, bool awaitsBackup) =>
        MetaChange.Put(keyspace, KeyspaceState.Deleting, deletedAt: awaitsBackup ? clock.Now() : default);

    /// <summary>
    /// Returns whether the request may succeed although the ranges still serve. No live node must route to them then.
    /// </summary>
    private async Task<bool> AwaitBackupAsync(TimeBudget budget, CancellationToken cancellationToken)
    {
        if (budget.Elapsed < BackupWait && await budget.TryPauseAsync(PauseAfterFailure, cancellationToken))
            return false;
        await Task.WhenAll(nodes.Health.Up.Select(nodes.RefreshViewAsync))
            .WaitAsync(BackupWait, time, cancellationToken);
        return true;
    }

    private async Task<GrainDbException> BeingDeletedAsync(
        CatalogSnapshot snapshot,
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
                : going.AwaitsBackup
                    ? $"{detail}, which waits for the next scheduled backup; "
                        + "to erase it unsaved, delete it again with skipBackup (--skip-backup)"
                : detail
        );
    }

    /// <summary>Whether a restore has the name, and the caller is not this restore.</summary>
    private static bool IsReservedForRestore(
        CatalogSnapshot snapshot,
        KeyspaceMap? existing,
        KeyspaceDescriptor wanted
    ) =>
        existing is null
            ? wanted.RestoredTo.IsZero && snapshot.IsBeingRestored(wanted.Name)
            : existing
                is { State: KeyspaceState.Creating or KeyspaceState.Restoring, Keyspace.RestoredTo.IsZero: false }
                && existing.Keyspace.RestoredTo != wanted.RestoredTo;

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
            await Task.Delay(PauseAfterFailure, time, cancellationToken).Quietly();
        if (cancellationToken.IsCancellationRequested || budget.IsOver)
            throw Unfinished($"{unfinished}: {exception.AsDetail()}");
    }

    private async Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => idempotency is null ? null : await catalog.FindRepeatedAsync(idempotency, cancellationToken);

    private async Task<MetaChangeResult> TryBeginAsync(
        CatalogSnapshot snapshot,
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
        var region = RegionRules.RegionForNew(snapshot, keyspace.Name, nodes.Region);
        var factor = FactorIn(snapshot, keyspace, region);
        clock.TryReceive(snapshot.Version); // behind the deletion of an earlier keyspace of the name
        keyspace = keyspace with
        {
            HasDefaultReplicationFactor = keyspace.ReplicationFactor == KeyspaceDescriptor.DefaultReplicationFactor,
            ReplicationFactor = factor,
            CreatedAt = clock.Now(),
        };
        var down = await replicas.FindDownAsync(snapshot, cancellationToken);
        var ranges = KeyspacePlacement.Place(snapshot, keyspace, region, starts, down, nodes.NewId);
        if (KeyspacePlacement.FindStarved(keyspace.Family, ranges, down) is { } starved)
            throw TooFewUp(snapshot, keyspace, starved, down);
        var (catalogRow, rows) = KeyspaceJob.RowsOfNew(snapshot, keyspace, ranges);
        return await catalog.TryChangeAsync(
            snapshot,
            catalogRow,
            rows,
            KeyspaceAnswer.Put(idempotency, keyspace),
            cancellationToken
        );
    }

    /// <summary>The replication factor of a new keyspace.</summary>
    /// <exception cref="GrainDbException">Its regions cannot hold it.</exception>
    private static int FactorIn(CatalogSnapshot snapshot, KeyspaceDescriptor keyspace, string region)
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
        CatalogSnapshot snapshot,
        KeyspaceDescriptor keyspace,
        RangeDescriptor range,
        IReadOnlySet<string> down
    )
    {
        var members = range
            .Nodes.Select(snapshot.RegionOf)
            .Distinct(StringComparer.Ordinal)
            .SelectMany(region => snapshot.Rings[region!].Nodes)
            .Select(member => member.Name)
            .ToList();
        var missing = members.FindAll(down.Contains);
        return Failed(
            missing.Exists(name => nodes.Health[name].IsCutOff) ? ErrorCode.RegionUnreachable : ErrorCode.Unavailable,
            $"replicationFactor {keyspace.ReplicationFactor} needs "
                + $"{KeyspacePlacement.RequiredReplicas(keyspace.Family, range.Replicas.Length)} nodes that are up, "
                + $"and {members.Count - missing.Count} of {members.Count} are; down: {string.Join(", ", missing)}"
        );
    }

    private static KeyspaceMap Existing(CatalogSnapshot snapshot, string name)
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
