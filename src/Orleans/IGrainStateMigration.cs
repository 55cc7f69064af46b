namespace GrainDb.Providers;

/// <summary>
/// Copies the states that no grain has read yet from <see cref="GrainDbStorageOptions.MigrateFrom"/>. It is a service
/// keyed by the storage's name; that of the default storage needs no key.
/// </summary>
public interface IGrainStateMigration
{
    /// <summary>
    /// Copies one state of each grain, unless it has a row already. It activates no grain, can run beside them, and can
    /// be repeated.
    /// </summary>
    /// <returns>How many of the grains have this state in GrainDb afterwards.</returns>
    /// <exception cref="InvalidOperationException">
    /// The storage has no <see cref="GrainDbStorageOptions.MigrateFrom"/>.
    /// </exception>
    /// <exception cref="ArgumentException">No running silo has the grain type of an id.</exception>
    /// <exception cref="OrleansException">A copy would not read back as it was, so it is not stored.</exception>
    Task<long> CopyAsync<T>(
        IEnumerable<GrainId> grainIds,
        string stateName,
        CancellationToken cancellationToken = default
    );
}
