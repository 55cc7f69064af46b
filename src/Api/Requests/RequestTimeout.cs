using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Requests;

/// <summary>The header with the time limit of a request.</summary>
internal static class RequestTimeout
{
    public const string Header = "GrainDb-Timeout";

    public static readonly TimeSpan Default = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan Min = TimeSpan.FromMilliseconds(1);
    public static readonly TimeSpan Max = TimeSpan.FromSeconds(60);

    public static TimeSpan Read(IHeaderDictionary headers) =>
        Headers.Single(headers, Header) is { } text ? DurationText.Read(Header, text, Min, Max) : Default;

    /// <summary>Leaves a request that has waited only the rest of its time.</summary>
    public static void Replace(IHeaderDictionary headers, TimeSpan left) =>
        headers[Header] = $"{(long)(left > Min ? left : Min).TotalMilliseconds}ms";
}
