using System.Runtime.CompilerServices;

namespace GrainDb.Engine.Time;

/// <summary>Waits that stay in the caller's context, which the simulator needs.</summary>
internal static class Waits
{
    /// <summary>Waits until a task ends, however it does.</summary>
    public static ConfiguredTaskAwaitable Quietly(this Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>Lets a task run on. Its failure does not count as unobserved.</summary>
    public static void Abandon(this Task task) => _ = ObserveAsync(task);

    /// <summary>The answer to a call; the default if the call fails or takes too long.</summary>
    public static async Task<T?> OrDefaultAsync<T>(
        this Task<T> call,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        await call.WaitAsync(timeout, time, cancellationToken).Quietly();
        call.Abandon();
        cancellationToken.ThrowIfCancellationRequested();
        return call.IsCompletedSuccessfully ? await call : default;
    }

    private static async Task ObserveAsync(Task task) => await task.Quietly();
}
