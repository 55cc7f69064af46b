namespace GrainDb.Simulation.Claims;

/// <summary>
/// A program's way to the database, with claims or without. A call that does not succeed returns false, unless it is
/// cancelled.
/// </summary>
internal interface IMixProgram
{
    Task<bool> TransactAsync(
        Func<IMixTransaction, Task> work,
        MixKey[] named,
        bool isSerializable,
        CancellationToken cancellationToken
    );

    Task<bool> UpdateAsync(MixKey key, Func<long, long> change, CancellationToken cancellationToken);

    Task<bool> PutAsync(MixKey key, long value);

    /// <summary>Zero for a key that does not exist; null if the call fails.</summary>
    Task<long?> GetAsync(MixKey key);
}

internal interface IMixTransaction
{
    /// <summary>Zero for a key that does not exist.</summary>
    Task<long> GetAsync(MixKey key);

    Task PutAsync(MixKey key, long value);
}
