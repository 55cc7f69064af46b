using System.Buffers;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Keys;

/// <summary>The names of the unique rules that a put obeys.</summary>
internal static class UniqueNames
{
    public const string Parameter = "unique";

    public const string Text =
        "The names of the unique rules that this put obeys, with commas between them. Only for strong keyspaces.";

    public const string Rule = "1 to 80 of a-z 0-9 - _ and the dot";

    /// <summary>A grain storage adds a digest of its application to the 64 characters of a declared name.</summary>
    private const int MaxLength = 80;

    /// <summary>A leader looks each of them up while other writes of its range wait.</summary>
    private const int MaxCount = 64;

    private static readonly SearchValues<char> Characters = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyz0123456789-_."
    );

    /// <summary>With which a leader refuses a put.</summary>
    public static ErrorCode[] Errors => [ErrorCode.UniqueRuleRequired, ErrorCode.UniqueRuleUnverified];

    /// <summary>Returns null if the put names no rule.</summary>
    /// <exception cref="Interfaces.Errors.GrainDbException">The text is no list of names.</exception>
    public static string[]? Parse(string? text)
    {
        if (text is null)
            return null;
        var names = text.Split(',', MaxCount + 1);
        if (names.Length > MaxCount)
            throw BadInput.Request($"{Parameter} names more than {MaxCount} rules, which is the limit.");
        Array.ForEach(names, Check);
        return names;
    }

    public static void Check(string name)
    {
        if (name.Length is 0 or > MaxLength || name.AsSpan().ContainsAnyExcept(Characters))
            throw BadInput.Request(
                $"The name of a unique rule is '{QueryParameters.Shorten(name)}'; it must be {Rule}."
            );
    }

    public static void RefuseEventual(string? text)
    {
        if (text is not null)
            throw BadInput.Unsupported("Only strong keyspaces have unique rules.");
    }
}
