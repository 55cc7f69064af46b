using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace GrainDb.Cli.Printing;

/// <summary>
/// Shows JSON to people: visible characters as they are, and invisible ones as escapes. It stays the same document.
/// The console does the same in <c>json.js</c>, and <c>test/Console/cases/shared.json</c> holds both to it.
/// </summary>
internal static partial class ReadableJson
{
    /// <summary>That of a surrogate pair.</summary>
    public const int LongestEscape = 12;

    /// <summary>Also matches an escaped backslash, so that the text after it is not taken for an escape.</summary>
    [GeneratedRegex(
        @"\\\\|\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}|\\u[0-9a-fA-F]{4}",
        RegexOptions.None,
        Timeout.Infinite
    )]
    private static partial Regex Escapes { get; }

    /// <summary>Answers about sagas have invisible characters as they are, also if they were sent as escapes.</summary>
    public static string Of(string json)
    {
        var shown = new StringBuilder(json.Length);
        foreach (var character in Escapes.Replace(json, escape => Unescape(escape.Value)).EnumerateRunes())
        {
            var text = character.ToString();
            if (character.Value <= '~' || IsVisible(character))
                shown.Append(text);
            else
                shown.AppendJoin("", text.Select(unit => $@"\u{(int)unit:X4}"));
        }

        return shown.ToString();
    }

    private static string Unescape(string escape) =>
        Regex.Unescape(escape) switch
        {
            "\"" => "\\\"",
            @"\" => @"\\",
            var text => Rune.TryGetRuneAt(text, 0, out var character) && IsVisible(character) ? text : escape,
        };

    private static bool IsVisible(Rune character) =>
        Rune.GetUnicodeCategory(character) switch
        {
            UnicodeCategory.Control or UnicodeCategory.Format => false,
            UnicodeCategory.PrivateUse or UnicodeCategory.OtherNotAssigned => false,
            UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => false,
            UnicodeCategory.SpaceSeparator => character.Value == ' ',
            _ => !IsIgnorable(character.Value),
        };

    /// <summary>The letters and marks with Unicode's property Default_Ignorable_Code_Point, which .NET lacks.</summary>
    private static bool IsIgnorable(int code) =>
        code is 0x34F or 0x115F or 0x1160 or 0x17B4 or 0x17B5 or 0x3164 or 0xFFA0
        || code is (>= 0x180B and <= 0x180F) or (>= 0xFE00 and <= 0xFE0F) or (>= 0xE0100 and <= 0xE01EF);
}
