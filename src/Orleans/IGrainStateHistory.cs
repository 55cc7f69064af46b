namespace GrainDb.Providers;

/// <summary>
/// The past of grains' states, within <see cref="GrainDbStorageOptions.Retention"/>. It activates no grain. It is a
/// service keyed by the storage's name; that of the default storage needs no key.
/// </summary>
public interface IGrainStateHistory
{
    /// <summary>Reads the versions of a state that are still stored, the newest first.</summary>
    IAsyncEnumerable<GrainStateVersion<T>> ListAsync<T>(
        GrainId grainId,
        string stateName,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Reads a state as it was at the end of a millisecond. Returns null if it did not exist. Reads of many grains at
    /// one time show one snapshot.
    /// </summary>
    /// <exception cref="GrainDbStorageException">
    /// The code is <c>snapshot_too_old</c> if the versions of that time are gone.
    /// </exception>
    Task<GrainStateVersion<T>?> ReadAsOfAsync<T>(
        GrainId grainId,
        string stateName,
        DateTimeOffset time,
        CancellationToken cancellationToken = default
    );
}
