using System.Net.Sockets;

namespace GrainDb.Faults.Clusters;

/// <summary>How a request fails whose node is down, is being killed, or stands still.</summary>
internal static class NoAnswer
{
    /// <summary>
    /// <see cref="HttpClient"/> does not wrap every failure: not that of a streamed body, and not a reset just after it
    /// has connected.
    /// </summary>
    public static bool Is(Exception exception, CancellationToken cancellationToken) =>
        exception is HttpRequestException or IOException or SocketException
        || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested);
}
