using System.Net.Http.Headers;
using GrainDb.Client;

namespace GrainDb.Providers.Rows;

/// <summary>What the provider notes about a value is in its media type, so that the bytes are the user's.</summary>
internal static class MediaParameters
{
    public static Blob With<T>(this Blob value, string name, T parameter) =>
        new(value.Bytes, FormattableString.Invariant($"{value.MediaType}; {name}={parameter}"));

    /// <summary>Empty if the value has none of that name.</summary>
    public static string Parameter(this Blob value, string name) =>
        MediaTypeHeaderValue.TryParse(value.MediaType, out var type)
            ? type.Parameters.FirstOrDefault(each => each.Name == name)?.Value ?? ""
            : "";
}
