using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace GrainDb.Interfaces.Sagas;

/// <summary>
/// Ids of sagas. <c>us:trip-1</c> is at home in region <c>us</c>. An id without a colon is at home in the first region.
/// Earlier versions refuse colons, so no stored id changes its home.
/// </summary>
public static class SagaId
{
    /// <summary>The most characters of an id, with its region.</summary>
    public const int MaxLength = 128;

    /// <summary>The rule in words, for messages.</summary>
    public const string Rule = "1 to 128 of A-Z a-z 0-9 . _ -, optionally beginning with a region and a colon";

    private static readonly SearchValues<char> Characters = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
    );

    /// <summary>Whether a text is an id.</summary>
    public static bool IsValid([NotNullWhen(true)] string? id) =>
        id is { Length: <= MaxLength }
        && (RegionOf(id) is { } region ? IsName(region) && IsName(id.AsSpan(region.Length + 1)) : IsName(id));

    /// <summary>Returns the region that an id names; null if it names none.</summary>
    public static string? RegionOf(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        return id.IndexOf(':', StringComparison.Ordinal) is >= 0 and var colon ? id[..colon] : null;
    }

    /// <summary>Returns the id of a name in a region; without a region, the name.</summary>
    public static string In(string? region, string name) => region is null ? name : $"{region}:{name}";

    private static bool IsName(ReadOnlySpan<char> text) => !text.IsEmpty && !text.ContainsAnyExcept(Characters);
}
