using System.Globalization;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Grains.Sagas;

/// <summary>The position at which a list continues.</summary>
/// <param name="Part">Which part of the index.</param>
/// <param name="Resume">The routing key within the part; null for its beginning.</param>
internal readonly record struct SagaCursor(int Part, byte[]? Resume)
{
    /// <summary>The part of a list that is ordered by start. Its <see cref="Resume"/> is the last position.</summary>
    public const int ByStart = 1_000_000;

    private const int MaxLength = 1_024;

    public static Failure Invalid =>
        Failure.NotApplied(ErrorCode.InvalidRequest, "invalid cursor; use one that a list request returned");

    public static bool TryParse(string? text, out SagaCursor cursor)
    {
        cursor = default;
        if (string.IsNullOrEmpty(text))
            return true;
        var dot = text.IndexOf('.', StringComparison.Ordinal);
        if (
            text.Length > MaxLength
            || dot < 0
            || !int.TryParse(text.AsSpan(0, dot), NumberStyles.None, CultureInfo.InvariantCulture, out var part)
        )
            return false;
        try
        {
            var resume = Convert.FromHexString(text.AsSpan(dot + 1));
            cursor = new SagaCursor(part, resume.Length == 0 ? null : resume);
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Part}.{Convert.ToHexStringLower(Resume ?? [])}");
}
