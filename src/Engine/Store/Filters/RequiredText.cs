namespace GrainDb.Engine.Filters;

/// <summary>
/// A text that every match of a condition has somewhere in its JSON. A search for it rules out most documents at a
/// third of the cost of finding the member. The default value rules out none.
/// </summary>
internal readonly struct RequiredText
{
    /// <summary>A search can compare the text at every byte of a document, so it takes only its beginning.</summary>
    private const int MaxBytes = 32;

    private readonly byte[]? _text;

    private RequiredText(byte[] text) => _text = text;

    /// <summary>Takes the longest, which is probably the rarest.</summary>
    public static RequiredText Of(Condition where)
    {
        byte[] longest = [];
        foreach (var comparison in where.Required)
        {
            // Any other reading or type also matches texts that are spelled otherwise than the operand.
            if (comparison.Field is not { Reading: Reading.Value, Type: MemberType.None } field)
                continue;
            foreach (var test in comparison.NecessaryTests)
            {
                if (test.ContainedText is { } text && text.Length > longest.Length && !DefaultPasses(field, test))
                    longest = text;
            }
        }

        return longest is [] ? default : new(longest[..Math.Min(longest.Length, MaxBytes)]);
    }

    /// <summary>Escapes can spell the text in other bytes, so a document with a backslash may always have it.</summary>
    public bool MayBeIn(ReadOnlySpan<byte> json) =>
        _text is null || json.IndexOf(_text) >= 0 || json.Contains((byte)'\\');

    /// <summary>Whether a document that lacks the field passes the test.</summary>
    private static bool DefaultPasses(Field field, FieldTest test) =>
        field.HasDefault && field.Gaps.Any(gap => test.Holds(field.KeyOfMissing(gap, int.MaxValue)));
}
