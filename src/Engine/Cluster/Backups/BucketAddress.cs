namespace GrainDb.Engine.Backups;

/// <summary>
/// Opens a bucket. The package <c>GrainDb.Backups.S3</c> registers it, so that only it needs the SDK.
/// </summary>
internal delegate IBackupStore BucketOpener(BucketAddress address);

/// <summary>
/// A place in S3. A wrong text is a <see cref="FormatException"/> that does not repeat it, because it may have a key.
/// </summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Prefix">Empty, or ends with a slash.</param>
/// <param name="Endpoint">Null for AWS.</param>
/// <param name="Region">Null for the region that the SDK finds.</param>
internal sealed record BucketAddress(string Bucket, string Prefix, string? Endpoint, string? Region)
{
    /// <summary>In an endpoint, for a store that needs the bucket in its host name.</summary>
    private const string BucketInHost = "://{bucket}.";

    private const string Scheme = "s3://";
    private const int MaxPrefixLength = 512;

    public bool HasBucketInHost => Endpoint != ServiceUrl;

    /// <summary>The endpoint without the bucket.</summary>
    public string? ServiceUrl => Endpoint?.Replace(BucketInHost, "://", StringComparison.Ordinal);

    /// <summary>
    /// Whether a text is meant as an address, even a wrong one like <c>gs://bucket</c>. Taken for a directory, it would
    /// keep the backups on the node's own disk. One letter is a drive of Windows.
    /// </summary>
    public static bool IsOne(string? text) =>
        text?.Split(":/") is [{ Length: > 1 } scheme, _, ..] && scheme.Trim().All(char.IsAsciiLetterOrDigit);

    public static BucketAddress Parse(string text, string? endpoint, string? region)
    {
        var path = text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? text[Scheme.Length..] : "";
        var parts = path.TrimEnd('/').Split('/');
        var prefix = string.Concat(parts.Skip(1).Select(part => part + "/"));
        return parts[0].Length is >= 3 and <= 63 && prefix.Length <= MaxPrefixLength && Array.TrueForAll(parts, IsWord)
            ? new(parts[0], prefix, CheckEndpoint(endpoint), CheckRegion(region))
            : throw new FormatException(
                "the address must be s3://BUCKET or s3://BUCKET/PREFIX, of a-z A-Z 0-9 - _ . = and without keys; "
                    + $"a bucket has 3 to 63 characters, and a prefix at most {MaxPrefixLength}"
            );
    }

    public static string? CheckEndpoint(string? text) =>
        string.IsNullOrEmpty(text) ? null
        : text.Split(BucketInHost) is [("http" or "https") and var scheme, var host]
            ? scheme + BucketInHost + CheckEndpoint($"{scheme}://{host}")![$"{scheme}://".Length..]
        : !text.AsSpan().ContainsAny("@?#")
        && Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url.Scheme is "http" or "https"
            ? url.AbsoluteUri.TrimEnd('/')
        : throw new FormatException("the S3 endpoint must be an http:// or https:// URL without keys or a query");

    public static string? CheckRegion(string? text) =>
        string.IsNullOrEmpty(text) ? null
        : IsWord(text) ? text
        : throw new FormatException("the S3 region must be a name like eu-central-1");

    public override string ToString() =>
        $"{Scheme}{Bucket}/{Prefix}".TrimEnd('/') + (Endpoint is null ? "" : $" at {Endpoint}");

    private static bool IsWord(string text) =>
        text is not ("" or "." or "..") && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or '=');
}
