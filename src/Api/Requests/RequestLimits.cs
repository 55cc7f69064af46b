using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace GrainDb.Api.Requests;

internal static class RequestLimits
{
    /// <summary>
    /// Enough for a scan with a cursor and two bounds of 4096 bytes, each byte as three characters. Kestrel's default
    /// of 8 KiB is too short even for the longest key.
    /// </summary>
    public const int MaxRequestLineBytes = 64 * 1024;

    public const int MaxHeaderBytes = 32 * 1024;

    public const int MaxHeaders = 100;

    public static void Apply(KestrelServerOptions kestrel, ApiOptions options)
    {
        kestrel.AddServerHeader = false;
        var limits = kestrel.Limits;
        limits.MaxRequestLineSize = MaxRequestLineBytes;
        limits.MaxRequestHeadersTotalSize = MaxHeaderBytes;
        limits.MaxRequestHeaderCount = MaxHeaders;
        // Handlers have their own, lower limits. Beyond this one Kestrel closes the connection
        // without reading the body, so the client's RequestSizes must know its default.
        limits.MaxRequestBodySize = Math.Max(options.MaxValueBytes, options.MaxRequestBytes) + 1L;
    }
}
