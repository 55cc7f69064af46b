using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace GrainDb.Cli.Printing;

/// <summary>
/// Shows JSON to people: visible characters as they are, and invisible ones as escapes. It stays the same document.
/// The console does the same in <c>invisible.js</c>, and <c>test/Console/cases/shared.json</c> holds both to it.
/// </summary>
internal static partial class ReadableJson
{
    /// <summary>That of a surrogate pair.</summary>
    public const int LongestEscape = 12;

    /// <summary>A letter or mark of the scripts that use joiners: from Arabic to Sinhala, and three of Asia.</summary>
    private const string Joining = @"[\u0600-\u0DFF\u1000-\u109F\u1780-\u18AF-[^\p{L}\p{M}]]";
    private const string Emoji =
        @"(?:[\p{S}\u203C\u2049\u2139\u3030\u303D-[\x00-\xA8]]|[\uD83C-\uD83E][\uDC00-\uDFFF])";
    private const string Ideograph = @"(?:[\u3400-\u9FFF\uF900-\uFAFF]|[\uD840-\uD8BF][\uDC00-\uDFFF])";
    private const string Tag = @"(?:\uDB40[\uDC30-\uDC7F])";

    /// <summary>An invisible character that shapes the word or the emoji in which it stands.</summary>
    [GeneratedRegex(
        $@"\G(?:(?<={Joining})[\u200C\u200D](?:(?={Joining})|(?<=\p{{M}}.))"
            + $@"|(?<={Emoji}\uFE0F?)\u200D(?={Emoji})|(?<={Emoji})[\uFE0E\uFE0F]|(?<=[0-9#*])\uFE0F(?=\u20E3)"
            + $@"|(?<={Ideograph})(?:[\uFE00-\uFE02]|\uDB40[\uDD00-\uDDEF])|(?<=\uD83C\uDFF4{Tag}{{0,6}}){Tag})",
        RegexOptions.None,
        Timeout.Infinite
    )]
    private static partial Regex Shaping { get; }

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
        var (plain, at) = (Escapes.Replace(json, escape => Unescape(escape.Value)), 0);
        var shown = new StringBuilder(json.Length);
        foreach (var character in plain.EnumerateRunes())
        {
            var text = character.ToString();
            if (character.Value <= '~' || IsVisible(character) || Shaping.IsMatch(plain, at))
                shown.Append(text);
            else
                shown.AppendJoin("", text.Select(unit => $@"\u{(int)unit:X4}"));
            at += text.Length;
        }

        return shown.ToString();
    }

    /// <summary>Also gives invisible characters, because their neighbours decide how they are shown.</summary>
    private static string Unescape(string escape) =>
        Regex.Unescape(escape) switch
        {
            "\"" => "\\\"",
            @"\" => @"\\",
            var text => Rune.TryGetRuneAt(text, 0, out var character) && !Rune.IsControl(character) ? text : escape,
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
