using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Backups;

/// <summary>What a restore creates. Pure.</summary>
/// <param name="Manifest">That of the first backup at or after the moment.</param>
/// <param name="At">The moment.</param>
/// <param name="Keyspaces">Each saved keyspace, with the configuration that it gets.</param>
/// <param name="Replaced">Keyspaces of the same names, which make room if they are empty.</param>
internal sealed record RestorePlan(
    BackupManifest Manifest,
    Timestamp At,
    IReadOnlyList<(SavedKeyspace Saved, KeyspaceDescriptor Target)> Keyspaces,
    IReadOnlyList<KeyspaceMap> Replaced
)
{
    /// <summary>The default keyspace of the clustering provider for Orleans.</summary>
    private const string OrleansMembers = "orleans-members";

    public bool IsEverything { get; init; }

    /// <summary>From this moment on, a backup has every moment of all its keyspaces.</summary>
    public static Timestamp EarliestMoment(BackupManifest manifest) =>
        manifest
            .Parts.Where(part => NeedsHistory(part.Keyspace) && part.HistoryFrom > part.Keyspace.CreatedAt)
            .Select(part => part.HistoryFrom)
            .Concat(manifest.Parts.SelectMany(part => part.Lost).Select(lost => lost.UpTo.Next))
            .Append(manifest.Parts.Select(part => part.Keyspace.CreatedAt).DefaultIfEmpty().Min())
            .Max();

    /// <summary>
    /// Whether old versions are needed to restore an earlier moment. Eventual keyspaces have none, and sagas have their
    /// logs (<see cref="RestoredSagas"/>). Leases keep too little, and must not limit the moments of other keyspaces.
    /// </summary>
    public static bool NeedsHistory(KeyspaceDescriptor keyspace) =>
        keyspace.Family == KeyspaceFamily.Strong
        && !SystemKeyspaces.HasSagas(keyspace.Name)
        && !SystemKeyspaces.HasLeases(keyspace.Name);

    /// <exception cref="GrainDbException">The request does not fit the backup or the cluster.</exception>
    public static RestorePlan Of(
        RestoreRequest request,
        IReadOnlyList<BackupFile> chain,
        CatalogSnapshot snapshot,
        string ownRegion
    )
    {
        if (EventualMoment.LastBefore(chain.Reverse().Select(BackupEntry.Of), request) is { } before)
        {
            chain = [.. chain.SkipWhile(file => file.Name != before.Name)];
            request = request with { At = Timestamp.Zero };
        }

        // A time means the end of its millisecond, so the time of the backup itself lies just above its timestamp.
        var newest = chain[0].Manifest.Timestamp;
        if (request.At.Milliseconds > newest.Milliseconds)
            throw BackupFailures.Invalid($"at is after the backup, which was taken at {Show(newest)}");
        var at = request.At.IsZero || request.At > newest ? newest : request.At;
        RefuseDeleted(request, chain, at);
        var keyspaces = Choose(request, Existing(request, SavedKeyspace.At(chain, at), at), at);
        if (!request.At.IsZero)
            RefuseLost(keyspaces, chain, at);
        if (
            keyspaces
                .Select(saved => saved.Part)
                .Where(part => NeedsHistory(part.Keyspace))
                .MaxBy(part => part.HistoryFrom)
                is { } shortest
            && shortest.HistoryFrom > at
        )
        {
            var detail =
                $"the backup lacks keyspace '{shortest.Keyspace.Name}' at {Show(at)}; "
                + $"the next moment that it has is {Show(shortest.HistoryFrom)}";
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.SnapshotTooOld, detail) with
                {
                    GcThreshold = shortest.HistoryFrom,
                }
            );
        }

        var targets = keyspaces.ConvertAll(saved =>
            (Saved: saved, Target: TargetOf(saved.Part.Keyspace, request.As, at, snapshot, ownRegion))
        );
        var taken = targets.Select(pair => snapshot.FindKeyspace(pair.Target.Name)).OfType<KeyspaceMap>().ToList();
        foreach (var map in taken)
        {
            if (map.State != KeyspaceState.Active)
                throw BackupFailures.Of(
                    ErrorCode.Unavailable,
                    $"keyspace '{map.Keyspace.Name}' is being created or deleted; try again in a moment"
                );
            if (request.Keyspace is not null)
                throw InTheWay(map, "exists");
        }

        return new(keyspaces[0].Parts[0].File.Manifest, at, targets, taken) { IsEverything = request.Keyspace is null };
    }

    /// <summary>Says which keyspaces get less than the backup's moment promises, because of their setting.</summary>
    public IEnumerable<string> Warnings()
    {
        var parts = Keyspaces.Select(pair => pair.Saved.Part).ToList();
        if (parts.FindAll(part => part.Keyspace.Backups == KeyspaceBackups.Never) is [_, ..] empty)
            yield return $"the backup has no keys of {NamesOf(empty)}, whose setting for backups is 'never'";
        foreach (var read in parts.Where(IsOlder).GroupBy(part => $"{part.ReadAt.ToTime():u}", StringComparer.Ordinal))
            yield return $"the keys of {NamesOf(read)} are those of {read.Key}, because only full backups save them";
        if (Keyspaces.Any(pair => pair.Target.Name == OrleansMembers))
            yield return $"'{OrleansMembers}' lists the silos of the backup's time, and new silos would wait for them. "
                + $"Stop all silos, and run 'graindb delete --keyspace {OrleansMembers} --prefix SERVICE/CLUSTER/' "
                + "with your ServiceId and ClusterId";

        bool IsOlder(BackupPart part) => !part.ReadAt.IsZero && part.ReadAt < Manifest.Timestamp;

        static string NamesOf(IEnumerable<BackupPart> some) =>
            string.Join(", ", some.Select(part => $"'{part.Keyspace.Name}'"));
    }

    public static GrainDbException InTheWay(KeyspaceMap map, string why) =>
        BackupFailures.Of(
            ErrorCode.KeyspaceExists,
            $"keyspace '{map.Keyspace.Name}' {why}, and a restore overwrites nothing; "
                + "restore one keyspace under a new name, or all into a new cluster"
        );

    /// <summary>
    /// The backup that has a moment may be older than the failover that took this moment's writes back. So all
    /// backups of the chain are asked.
    /// </summary>
    private static void RefuseLost(List<SavedKeyspace> keyspaces, IReadOnlyList<BackupFile> chain, Timestamp at)
    {
        var chosen = keyspaces.Select(saved => (saved.Part.Keyspace.Name, saved.Part.Keyspace.CreatedAt)).ToHashSet();
        foreach (var part in chain.SelectMany(file => file.Manifest.Parts))
        {
            foreach (var (after, upTo) in part.Lost)
            {
                if (at <= after || at > upTo || !chosen.Contains((part.Keyspace.Name, part.Keyspace.CreatedAt)))
                    continue;
                var detail =
                    $"a failover or recovery took the writes after {Show(after)} from keyspace '{part.Keyspace.Name}', "
                    + $"so {Show(at)} is gone; the next moment that the backup has is {Show(upTo.Next)}";
                throw new GrainDbException(
                    Failure.NotApplied(ErrorCode.SnapshotTooOld, detail) with
                    {
                        GcThreshold = upTo.Next,
                    }
                );
            }
        }
    }

    /// <summary>
    /// Unless the schedule has saved a deleted keyspace, no backup has its last changes or the time of its deletion.
    /// </summary>
    private static void RefuseDeleted(RestoreRequest request, IReadOnlyList<BackupFile> chain, Timestamp at)
    {
        var next = chain.Last(file => file.Manifest.Timestamp >= at).Manifest;
        if (next.Timestamp == at || chain.FirstOrDefault(file => file.Manifest.Timestamp < at) is not { } previous)
            return;
        var known = next
            .Parts.Where(part => part.Keyspace.CreatedAt <= at)
            .Select(part => part.Keyspace.Name)
            .Concat(next.LeftOut);
        if (
            previous
                .Manifest.Parts.Where(part => !part.IsDeletedAt(at))
                .Select(part => part.Keyspace.Name)
                .Except(known)
                .FirstOrDefault(name => request.Keyspace is null || name == request.Keyspace) is
            { } deleted
        )
        {
            throw BackupFailures.Invalid(
                $"keyspace '{deleted}' may have existed at {Show(at)}, but was deleted before the next backup; "
                    + $"restore it, or everything, from backup '{next.Since!.Name}' without at. "
                    + "The other keyspaces can be restored to this moment one by one"
            );
        }
    }

    /// <summary>
    /// A restored keyspace has history from before its creation. That belongs to everything only if the whole database
    /// was restored later. A deleted keyspace that is asked for by its name gets its last state.
    /// </summary>
    private static List<SavedKeyspace> Existing(RestoreRequest request, IReadOnlyList<SavedKeyspace> all, Timestamp at)
    {
        var takesRestored =
            request.Keyspace is not null
            || all.Any(saved => saved.Part.Keyspace.IsSystem && at <= saved.Part.Keyspace.RestoredTo);
        return
        [
            .. all.Where(saved => request.Keyspace is not null || !saved.Part.IsDeletedAt(at))
                .Where(saved =>
                    saved.Part.Keyspace.CreatedAt <= at || (takesRestored && at <= saved.Part.Keyspace.RestoredTo)
                ),
        ];
    }

    private static List<SavedKeyspace> Choose(RestoreRequest request, List<SavedKeyspace> all, Timestamp at)
    {
        if (request.Keyspace is null)
        {
            return request.As is not null
                    ? throw BackupFailures.Invalid("as is the new name of one keyspace, so keyspace must be given too")
                : all.Count == 0 ? throw BackupFailures.Invalid($"no keyspace of the backup existed at {Show(at)}")
                : all;
        }

        var one = all.Find(saved => saved.Part.Keyspace.Name == request.Keyspace)
            ?? throw BackupFailures.Of(
                ErrorCode.KeyspaceNotFound,
                $"the backup has no keyspace '{request.Keyspace}' that existed at {Show(at)}"
            );
        if (one.Part.Keyspace.IsSystem)
            throw BackupFailures.Of(
                ErrorCode.Forbidden,
                $"keyspace '{request.Keyspace}' belongs to the system, and is restored only with all others"
            );
        return one.Part.Keyspace.Family == KeyspaceFamily.Eventual && !request.At.IsZero
            ? throw BackupFailures.Of(
                ErrorCode.UnsupportedForFamily,
                $"keyspace '{request.Keyspace}' is eventual, and was created after {Show(at)}"
            )
            : [one];
    }

    /// <summary>
    /// A keyspace keeps those of its regions that the database has, and its replication factor if they have enough
    /// nodes.
    /// </summary>
    public static KeyspaceDescriptor TargetOf(
        KeyspaceDescriptor saved,
        string? name,
        Timestamp at,
        CatalogSnapshot snapshot,
        string ownRegion
    )
    {
        var target = saved with
        {
            Name = name ?? saved.Name,
            ReplicationFactor = KeyspaceDescriptor.DefaultReplicationFactor,
            RestoredTo = at,
            UniqueRules = UniqueRows.Restored(snapshot, saved, at),

            // Clients take the first generation for a keyspace that nobody has moved, and this one may have been moved.
            Generation = saved.Generation + 1,
        };
        if (
            (SystemKeyspaces.IsBackedUp(saved.Name) ? RegionRules.Check(target) : KeyspaceRules.Check(target)) is
            { } invalid
        )
            throw new GrainDbException(invalid);

        var region = RegionRules.RegionForNew(snapshot, target.Name, ownRegion);
        if (target.Regions is { } regions)
            target = target with { Regions = RegionRules.Within(RegionRings.Of(snapshot), regions, region) };
        if (RegionRules.CheckIn(snapshot, target) is { } unfit)
            throw new GrainDbException(unfit);
        var asSaved = target with { ReplicationFactor = saved.ReplicationFactor };
        var fits = target.Regions is null
            ? saved.ReplicationFactor <= snapshot.Rings.GetValueOrDefault(region)?.Nodes.Count
            : RegionRules.CheckIn(snapshot, asSaved) is null;
        return
            fits
            && saved
                is {
                    HasDefaultReplicationFactor: false,
                    IsSystem: false,
                    ReplicationFactor: >= 1 and <= KeyspaceLimits.MaxReplicationFactor
                }
            ? asSaved
            : target;
    }

    private static string Show(Timestamp timestamp) =>
        FormattableString.Invariant($"{timestamp.ToTime():yyyy-MM-dd'T'HH:mm:ss.fff'Z'} ({timestamp})");
}
