using GrainDb.Engine.Catalog;
using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Writes splits into the catalog. Each step is one conditional write, so whoever does it twice, or too late,
/// changes nothing.
/// </summary>
internal sealed class SplitCatalog(MetaCache meta, TimeProvider time)
{
    /// <summary>Gives both parts of a range their rows. Call it only when the split is in the range's log.</summary>
    /// <exception cref="GrainDbException">The catalog cannot be read or written.</exception>
    public async Task DivideAsync(RangeId range, CancellationToken cancellationToken)
    {
        for (var written = false; !written; )
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            written =
                snapshot.FindSplit(range) is not { IsDivided: false } split
                || snapshot.FindRange(range) is not { } old
                || await meta.TryChangeAsync(
                    snapshot,
                    snapshot.Catalog,
                    split.Divide(snapshot, old, time.GetUtcNow()),
                    cancellationToken
                );
        }
    }

    /// <summary>Makes the split this leader's own, before the leader logs it.</summary>
    /// <returns>Null if it was given up, or another leader works on it.</returns>
    /// <exception cref="GrainDbException">The catalog cannot be read or written.</exception>
    public async Task<SplitRow?> TryClaimAsync(Engine.Ranges.RangeLeader leader, CancellationToken cancellationToken)
    {
        while (true)
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            if (snapshot.FindSplit(leader.Range) is not { IsDivided: false } split || split.Epoch > leader.Epoch.Value)
                return null;
            var claimed = split.ClaimedBy(leader.Configuration.Voters, leader.Epoch);
            if (
                await meta.TryChangeAsync(
                    snapshot,
                    snapshot.Catalog,
                    [MetaChange.Put(MetaRows.SplitKey(split.Range), claimed)],
                    cancellationToken
                )
            )
                return claimed;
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

    private async Task RemoveAsync(SplitRow split, Func<SplitRow, bool> mayRemove, CancellationToken cancellationToken)
    {
        for (var removed = false; !removed; )
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            removed =
                snapshot.FindSplit(split.Range) is not { } found
                || found.New.Id != split.New.Id
                || !mayRemove(found)
                || await meta.TryChangeAsync(
                    snapshot,
                    snapshot.Catalog,
                    [MetaChange.Delete(MetaRows.SplitKey(split.Range))],
                    cancellationToken
                );
        }
    }
}
