using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Requests;

/// <summary>
/// Moves most requests to the thread pool. The host can run a request in the thread that serves its socket and many
/// others, as <c>graindb</c> does. Such a thread must neither compute for long nor wait for a disk. So only reads of
/// one key stay there, also in a transaction, because they gain from it if a leader answers from memory. All other
/// reads of a key leave the thread later.
/// </summary>
internal sealed class SocketThreadMiddleware(RequestDelegate next)
{
    /// <summary>Enough for a begin that reads a key of some hundred bytes.</summary>
    private const int MaxBeginBytes = 1024;

    public Task InvokeAsync(HttpContext context) =>
        IsReadOfOneKey(context) || IsShortBegin(context) ? next(context) : InPoolAsync(context);

    /// <summary>
    /// Whether it begins a transaction, which is usually little more than a get. Its handler leaves the thread if not.
    /// </summary>
    public static bool IsShortBegin(HttpContext context) =>
        HttpMethods.IsPost(context.Request.Method)
        && context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget == "/v1/txn"
        && context.Request.ContentLength <= MaxBeginBytes;

    /// <summary>
    /// When awaited, the caller continues in the thread pool; at once if it is already there. <c>Task.Run</c> would not
    /// do: if its task completed before the await, the caller would continue in the socket's thread.
    /// </summary>
    public static ConfiguredTaskAwaitable LeaveAsync() =>
        Task.CompletedTask.ConfigureAwait(
            Thread.CurrentThread.IsThreadPoolThread ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding
        );

    private static bool IsReadOfOneKey(HttpContext context) =>
        HttpMethods.IsGet(context.Request.Method)
        && KeyTarget.TryParse(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, out var target)
        && target.Root is KeyRoot.Keys or KeyRoot.Transaction
        && (
            target.HasKey || context.Request.QueryString.Value.AsSpan().StartsWith("?key64=", StringComparison.Ordinal)
        );

    private async Task InPoolAsync(HttpContext context)
    {
        await LeaveAsync();
        await next(context);
    }
}
