using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Idempotency;

/// <summary>
/// Reads <c>Idempotency-Key</c>. The client chooses a key for a request, and sends it again when it repeats the
/// request. A range stores the key with the effect of the request, and returns the original answer to a repetition. A
/// request without an effect, because it was refused or a check failed, stores nothing and runs again, unless it has
/// <see cref="UnansweredHeader"/>.
/// <para>
/// The IETF draft of the header (httpapi working group) has the key in quotes, but many clients send it bare. So
/// <c>"a"</c> and <c>a</c> are the same key. Ranges store the form that was sent, and look for both forms.
/// </para>
/// </summary>
internal static class IdempotencyKey
{
    public const string Header = "Idempotency-Key";

    /// <summary>Says that the client needs the key for a short time only.</summary>
    public const string LifetimeHeader = "GrainDb-Idempotency-Lifetime";

    /// <summary>Says that an earlier attempt with the same key had no answer.</summary>
    public const string UnansweredHeader = "GrainDb-Earlier-Unanswered";

    /// <summary>Response header of a repeated request that had already taken effect.</summary>
    public const string ReplayHeader = "GrainDb-Idempotent-Replay";

    /// <summary>Reads the key; null when the request has none.</summary>
    /// <exception cref="Interfaces.Errors.GrainDbException">
    /// The key is empty, too long, or not printable ASCII, or its lifetime is invalid.
    /// </exception>
    public static SentKey? Read(HttpContext context) =>
        Read(context, out var notAfter) ?? (notAfter.IsZero ? null : throw NotAfterHeader.NeedsKey);

    /// <summary>Whether a request says that an earlier attempt had no answer.</summary>
    public static bool FollowsUnanswered(IHeaderDictionary headers) => headers[UnansweredHeader] == "true";

    /// <summary>Reads the key on a route that takes <see cref="NotAfterHeader"/> also without one.</summary>
    public static SentKey? Read(HttpContext context, out Timestamp notAfter)
    {
        notAfter = NotAfterHeader.Read(context.Request.Headers);
        var lifetime = Headers.Single(context.Request.Headers, LifetimeHeader) is { } text
            ? DurationText.Read(LifetimeHeader, text, TimeSpan.FromSeconds(1), TransactionLimits.MaxIdempotencyLifetime)
            : TimeSpan.Zero;
        var followsUnanswered = Headers.Single(context.Request.Headers, UnansweredHeader) switch
        {
            null or "false" => false,
            "true" => true,
            _ => throw BadInput.Request($"{UnansweredHeader} must be true or false."),
        };
        if (Headers.Single(context.Request.Headers, Header) is not { } key)
            return lifetime == TimeSpan.Zero && !followsUnanswered
                ? null
                : throw BadInput.Request(
                    $"{(followsUnanswered ? UnansweredHeader : LifetimeHeader)} needs an {Header}."
                );
        key = Check(key);
        var scopes = Caller.Of(context)?.ScopeDigest;
        return new(
            scopes is null ? key : InScopes(scopes, key),
            lifetime,
            scopes is null ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(scopes)
        )
        {
            FollowsUnanswered = followsUnanswered,
            NotAfter = notAfter,
        };
    }

    /// <summary>Returns the key as ranges store it, or refuses it.</summary>
    public static string Check(string key)
    {
        if (key.Length > TransactionLimits.MaxIdempotencyKeyLength && Unquote(key) is { } bare)
            key = bare;
        if (key.Length is 0 or > TransactionLimits.MaxIdempotencyKeyLength)
            throw BadInput.Request(
                $"{Header} has {key.Length} characters; it must have 1 to {TransactionLimits.MaxIdempotencyKeyLength}."
            );
        if (key.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            throw BadInput.Request($"{Header} has characters other than printable ASCII.");
        return key;
    }

    /// <summary>
    /// Gives API keys with scopes their own idempotency keys, so that they can neither block requests of others nor get
    /// their stored answers. A successor with the same scopes finds the requests of the key that it replaces.
    /// </summary>
    private static string InScopes(byte[] scopes, string key)
    {
        var bare = OtherFormOf(key) is { } other && other.Length < key.Length ? other : key;
        return $"scope:{Convert.ToHexStringLower(SHA256.HashData([.. scopes, .. Encoding.ASCII.GetBytes(bare)]))}";
    }

    /// <summary>
    /// Returns a quoted key without quotes, and a bare key with quotes; null when there is no valid other form.
    /// </summary>
    public static string? OtherFormOf(string key)
    {
        if (Unquote(key) is { } bare)
            // A key in two pairs of quotes has no other form, else three texts would be the same key.
            return Unquote(bare) is null ? bare : null;
        var escaped = key.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        var quoted = $"\"{escaped}\"";
        return quoted.Length <= TransactionLimits.MaxIdempotencyKeyLength ? quoted : null;
    }

    /// <summary>Refuses the header on routes that do not support it.</summary>
    public static void Refuse(IHeaderDictionary headers, string why)
    {
        if (headers.ContainsKey(Header))
            throw BadInput.Request($"This route does not support {Header}: {why}");
        if (headers.ContainsKey(LifetimeHeader))
            throw BadInput.Request($"This route does not support {LifetimeHeader}: {why}");
    }

    /// <summary>
    /// Derives the key of one operation from the batch's key. It contains a digest, so that keys of single requests do
    /// not collide with it.
    /// </summary>
    public static string OfStep(string key, int index)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.ASCII.GetBytes(key), digest);
        return string.Create(CultureInfo.InvariantCulture, $"batch:{Convert.ToHexStringLower(digest)}:{index}");
    }

    /// <summary>
    /// Decodes a string of a structured header (RFC 8941, section 3.3.3); null if the text is not one, or is empty.
    /// </summary>
    private static string? Unquote(string text)
    {
        if (text is not ['"', _, .., '"'])
            return null;
        var bare = new StringBuilder(text.Length);
        for (var i = 1; i < text.Length - 1; i++)
        {
            if (text[i] == '"' || (text[i] == '\\' && (++i == text.Length - 1 || text[i] is not ('"' or '\\'))))
                return null;
            bare.Append(text[i]);
        }

        return bare.ToString();
    }

    public static void SetReplay(IHeaderDictionary headers, bool isRepeated)
    {
        if (isRepeated)
            headers[ReplayHeader] = "true";
    }
}
