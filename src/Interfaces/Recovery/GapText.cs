using System.Globalization;

namespace GrainDb.Interfaces.Recovery;

/// <summary>Names the keys of a gap in errors and logs.</summary>
internal static class GapText
{
    private const int MaxShownBytes = 100;

    public static string Describe(this KeyGap gap) =>
        gap.FirstKey.AsSpan().SequenceEqual(gap.LastKey)
            ? $"the key {Show(gap.LastKey)}"
            : $"the keys from {Show(gap.FirstKey)} to {Show(gap.LastKey)}";

    /// <summary>A key may have any bytes, so all but plain ASCII are escaped.</summary>
    private static string Show(byte[] key)
    {
        var shown = key.Take(MaxShownBytes)
            .Select(each =>
                each is >= 0x20 and < 0x7f and not ((byte)'\\' or (byte)'\'')
                    ? char.ToString((char)each)
                    : @"\x" + each.ToString("x2", CultureInfo.InvariantCulture)
            );
        return $"'{string.Concat(shown)}'{(key.Length > MaxShownBytes ? "..." : "")}";
    }
}
