using System.Reflection;
using GrainDb.Providers.Rows;
using Orleans.Core;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Carries a row past Orleans to the storage, which commits it with the state. So the write still takes its turn among
/// the other calls of that state.
/// </summary>
internal static class Outbox
{
    /// <summary>
    /// The ETag after such a write has failed; it matches no row. The change is still in the grain's memory, and a
    /// later write would store it without its row.
    /// </summary>
    public const string MustRead = "must-read";

    private static readonly AsyncLocal<Func<CancellationToken, Task<RowWrite>>?> Pending = new();

    /// <summary>
    /// Returns null for a state of another provider. Orleans does not show the storage, and after a write it would be
    /// too late to find out.
    /// </summary>
    public static GrainDbGrainStorage? StorageOf<T>(IStorage<T> state)
    {
        if (state is not StateStorageBridge<T>)
            return null;
        var shared = typeof(StateStorageBridge<T>)
            .GetField("_shared", BindingFlags.Instance | BindingFlags.NonPublic)
            ?.GetValue(state);
        var storage = shared?.GetType().GetField("Store")?.GetValue(shared)
            ?? throw new NotSupportedException("This version of Orleans needs a newer GrainDb.Orleans.");
        return storage as GrainDbGrainStorage;
    }

    public static async Task WriteAsync(
        IStorage state,
        Func<CancellationToken, Task<RowWrite>> row,
        CancellationToken cancellationToken
    )
    {
        // Orleans merges waiting writes into one, unless they can be cancelled.
        using var separate = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Pending.Value = row;
        await state.WriteStateAsync(separate.Token);
    }

    /// <summary>What the caller begins afterwards does not see the row.</summary>
    public static Func<CancellationToken, Task<RowWrite>>? Take()
    {
        var row = Pending.Value;
        Pending.Value = null;
        return row;
    }
}
