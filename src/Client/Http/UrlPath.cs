using System.Buffers;

namespace GrainDb.Client.Http;

/// <summary>
/// Keeps names and keys whole on their way through a proxy. nginx, for one, decodes <c>%2F</c>, merges slashes and
/// resolves dots. The request then succeeds for another key or route.
/// </summary>
internal static class UrlPath
{
    private static readonly SearchValues<byte> Plain = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~:@=,/"u8
    );

    /// <summary>
    /// Encodes a name as one segment. No valid name is <c>.</c> or <c>..</c>, or has a slash. Those are encoded twice,
    /// so that they reach the server, which refuses them.
    /// </summary>
    public static string Segment(string name) =>
        Uri.EscapeDataString(
            name is "." or ".."
                ? name.Replace(".", "%2E", StringComparison.Ordinal)
                : name.Replace("/", "%2F", StringComparison.Ordinal)
        );

    /// <summary>Whether the key stays the same if its path is decoded and normalized.</summary>
    public static bool Keeps(ReadOnlySpan<byte> key)
    {
        foreach (var segment in key.Split((byte)'/'))
        {
            if (key[segment] is [] or [.., (byte)'.'])
                return false;
        }

        return !key.ContainsAnyExcept(Plain);
    }
}
