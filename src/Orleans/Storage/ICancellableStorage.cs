namespace GrainDb.Providers.Storage;

/// <summary>
/// The methods that <c>IGrainStorage</c> has in Orleans 10.4, and not in the Orleans that this package is built on. The
/// runtime takes a class's method for that of an interface if it is virtual, and this interface makes it so.
/// </summary>
internal interface ICancellableStorage
{
    Task ReadStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    );

    Task WriteStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    );

    Task ClearStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    );
}
