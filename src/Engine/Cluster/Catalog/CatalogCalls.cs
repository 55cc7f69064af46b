using GrainDb.Engine.Time;

namespace GrainDb.Engine.Catalog;

/// <summary>Short forms of the calls of an <see cref="ICatalog"/>.</summary>
internal static class CatalogCalls
{
    /// <summary>
    /// Writes rows unless the catalog has changed since <paramref name="based"/>, and then refreshes.
    /// </summary>
    /// <returns>False if it has changed: decide again.</returns>
    public static async Task<bool> TryWriteAsync(
        this ICatalog catalog,
        CatalogSnapshot based,
        IEnumerable<MetaChange> changes,
        CancellationToken cancellationToken
    ) => (await catalog.TryChangeAsync(based, based.Catalog, changes, idempotency: null, cancellationToken)).IsDone;

    /// <summary>Decides from a new view and writes, until a write succeeds or the decision has no rows.</summary>
    /// <returns>Whether it has written.</returns>
    public static async Task<bool> UpdateAsync(
        this ICatalog catalog,
        Func<CatalogSnapshot, IEnumerable<MetaChange>> decide,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var snapshot = await catalog.RefreshAsync(cancellationToken);
            if (decide(snapshot).ToList() is not [_, ..] rows)
                return false;
            if (await catalog.TryWriteAsync(snapshot, rows, cancellationToken))
                return true;
        }
    }

    /// <summary>Refreshes the view, and returns whether the catalog has answered in time.</summary>
    public static Task<bool> TryRefreshAsync(
        this ICatalog catalog,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken cancellationToken
    ) => TryAsync(catalog.RefreshAsync, timeout, time, cancellationToken);

    /// <summary>Whether a refresh succeeds in time.</summary>
    public static async Task<bool> TryAsync(
        Func<CancellationToken, Task> refresh,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        if (timeout <= TimeSpan.Zero)
            return false;
        var running = refresh(cancellationToken);
        await running.WaitAsync(timeout, time, cancellationToken).Quietly();
        cancellationToken.ThrowIfCancellationRequested();
        return running.IsCompletedSuccessfully;
    }
}
