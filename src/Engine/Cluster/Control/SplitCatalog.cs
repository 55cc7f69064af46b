using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>
/// Writes splits into the catalog. Each step is one conditional write, so whoever does it twice, or too late,
/// changes nothing.
/// </summary>
internal sealed class SplitCatalog(ICatalog catalog, TimeProvider time)
{
    /// <summary>Gives both parts of a range their rows. Call it only when the split is in the range's log.</summary>
    /// <exception cref="GrainDbException">The catalog cannot be read or written.</exception>
    public Task DivideAsync(SplitRow logged, CancellationToken cancellationToken) =>
        DivideAsync(logged.Range, (split, _) => split.New.Id == logged.New.Id, cancellationToken);

    /// <summary>The same for the split that has brought a replica to <paramref name="generation"/>.</summary>
    /// <exception cref="GrainDbException">The catalog cannot be read or written.</exception>
    public Task DivideAsync(RangeId range, long generation, CancellationToken cancellationToken) =>
        DivideAsync(range, (_, old) => old.Generation < generation, cancellationToken);

    /// <summary>Makes the split this leader's own, before the leader logs it.</summary>
    /// <returns>Null if it was given up, or another leader works on it.</returns>
    /// <exception cref="GrainDbException">The catalog cannot be read or written.</exception>
    public async Task<SplitRow?> TryClaimAsync(
        RangeLeader leader,
        Func<Guid> newId,
        CancellationToken cancellationToken
    )
    {
        SplitRow? claimed = null;
        return await catalog.UpdateAsync(Claim, cancellationToken) ? claimed : null;

        IEnumerable<MetaChange> Claim(CatalogSnapshot snapshot)
        {
            if (snapshot.FindSplit(leader.Range) is not { IsDivided: false } split || split.Epoch > leader.Epoch.Value)
                return [];
            if (snapshot.HasGrownSince(leader.Descriptor) && !MergingFaults.SplitOutdated)
                return [];
            claimed = split.ClaimedBy(leader.Configuration.Voters, leader.Epoch, newId);
            return [MetaChange.Put(MetaRows.SplitKey(split.Range), claimed)];
        }
    }

    /// <summary>
    /// Gives a split up that certainly is not in the range's log, unless another leader has claimed it.
    /// </summary>
    /// <exception cref="GrainDbException">The catalog cannot be read or written.</exception>
    public Task GiveUpAsync(SplitRow split, CancellationToken cancellationToken) =>
        RemoveAsync(split, found => !found.IsDivided && found.Epoch == split.Epoch, cancellationToken);

    /// <summary>The new range is led: replicas of the old one need not keep its part any more.</summary>
    /// <exception cref="GrainDbException">The catalog cannot be read or written.</exception>
    public Task FinishAsync(SplitRow split, CancellationToken cancellationToken) =>
        RemoveAsync(split, found => found.IsDivided, cancellationToken);

    /// <summary>A late caller may find the range's next split, which is in no log yet.</summary>
    private Task<bool> DivideAsync(
        RangeId range,
        Func<SplitRow, RangeDescriptor, bool> isLogged,
        CancellationToken cancellationToken
    ) =>
        catalog.UpdateAsync(
            snapshot =>
                snapshot.FindSplit(range) is { IsDivided: false } split
                && snapshot.FindRange(range) is { } old
                && (isLogged(split, old) || SplittingFaults.DivideAnySplit)
                    ? split.Divide(snapshot, old, time.GetUtcNow())
                    : [],
            cancellationToken
        );

    private Task<bool> RemoveAsync(
        SplitRow split,
        Func<SplitRow, bool> mayRemove,
        CancellationToken cancellationToken
    ) =>
        catalog.UpdateAsync(
            snapshot =>
                snapshot.FindSplit(split.Range) is { } found && found.New.Id == split.New.Id && mayRemove(found)
                    ? [MetaChange.Delete(MetaRows.SplitKey(split.Range))]
                    : [],
            cancellationToken
        );
}
