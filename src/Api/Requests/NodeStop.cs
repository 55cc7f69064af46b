using GrainDb.Interfaces.Errors;
using Microsoft.Extensions.Hosting;

namespace GrainDb.Api.Requests;

/// <summary>
/// Ends waiting requests when this node stops. They are answered at once with the current state, and their clients
/// continue at another node. So waiting requests neither delay the stop nor end with a broken connection.
/// </summary>
internal sealed class NodeStop(ApiOptions options, IHostApplicationLifetime lifetime) : IDisposable
{
    public const string Refusal = "This node is stopping. Send the request to another node.";

    /// <summary>
    /// Time limit for reading the current state during a stop. The server waits a little longer for its connections to
    /// end.
    /// </summary>
    private static readonly TimeSpan LastReadTime = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = CancellationTokenSource.CreateLinkedTokenSource(
        options.Stopping,
        lifetime.ApplicationStopping
    );

    public CancellationToken Token => _stopping.Token;

    public bool HasBegun => _stopping.IsCancellationRequested;

    /// <summary>Runs a request that waits. If the node stops meanwhile, runs it once more without waiting.</summary>
    /// <param name="wait">How long to wait.</param>
    /// <param name="ask">Runs the request. Its arguments are the wait, and the token that cancels it.</param>
    /// <param name="aborted">The client has disconnected.</param>
    /// <exception cref="GrainDbException">The node is stopping, and the last request got no answer in time.</exception>
    public async Task<T> WaitAsync<T>(
        TimeSpan wait,
        Func<TimeSpan, CancellationToken, Task<T>> ask,
        CancellationToken aborted
    )
    {
        if (wait <= TimeSpan.Zero)
            return await ask(TimeSpan.Zero, aborted);
        try
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(aborted, Token);
            var answer = await ask(wait, ending.Token);
            if (!HasBegun)
                return answer;
        }
        catch (OperationCanceledException) when (HasBegun && !aborted.IsCancellationRequested)
        {
            // Answered below.
        }

        return await ReadAsync(last => ask(TimeSpan.Zero, last), aborted);
    }

    /// <summary>Runs a read without which a request has no answer. A stop leaves it a short time.</summary>
    /// <exception cref="GrainDbException">The node is stopping, and the read got no answer in time.</exception>
    public async Task<T> ReadAsync<T>(Func<CancellationToken, Task<T>> read, CancellationToken aborted)
    {
        using var last = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        await using var onStop = Token.Register(() => last.CancelAfter(LastReadTime));
        try
        {
            return await read(last.Token);
        }
        catch (OperationCanceledException) when (HasBegun && !aborted.IsCancellationRequested)
        {
            throw BadInput.Of(ErrorCode.Unavailable, Refusal);
        }
    }

    public void Dispose() => _stopping.Dispose();
}
