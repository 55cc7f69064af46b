using System.Text;
using System.Text.Json;

namespace GrainDb.Client.Core.Members;

/// <summary>What a name in a JSON object stands for.</summary>
internal enum MemberRole
{
    /// <summary>A member that the class names, a key of a dictionary, or a part of something opaque.</summary>
    Known,

    Unknown,

    /// <summary><c>$id</c>, <c>$ref</c>, or the name of a class that this program has.</summary>
    Metadata,

    /// <summary><c>$values</c>, the elements of a list that has metadata.</summary>
    Elements,
}

/// <param name="Name">As the class spells it, if it names the member.</param>
/// <param name="RawName">As the document spells it, without the quotes.</param>
/// <param name="Role">What the name stands for.</param>
/// <param name="Value">Its value.</param>
internal sealed record JsonMember(string Name, ReadOnlyMemory<byte> RawName, MemberRole Role, JsonPart Value);

/// <summary>
/// A value in a parsed document, with what the contract says of it. It keeps its bytes, so that a carried number or
/// string stays exactly as it was.
/// </summary>
internal sealed class JsonPart(JsonPart? parent)
{
    /// <summary>Takes what any serializer's options can take.</summary>
    public static JsonReaderOptions ReaderOptions { get; } =
        new()
        {
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
            MaxDepth = 1000,
        };

    public JsonPart? Parent => parent;

    /// <summary>Its JSON. Empty until the parser has reached its end.</summary>
    public ReadOnlyMemory<byte> Text { get; set; }

    /// <summary>The contract of its own class; null if no contract describes it.</summary>
    public MemberContract? Class { get; set; }

    /// <summary>Null unless it is an object.</summary>
    public List<JsonMember>? Members { get; set; }

    /// <summary>Null unless it is an array, or a list with <c>$values</c>.</summary>
    public List<JsonPart>? Elements { get; set; }

    /// <summary>The number in its <c>$id</c>.</summary>
    public int? Id { get; set; }

    /// <summary>The object that its <c>$ref</c> stands for.</summary>
    public JsonPart? Target { get; set; }

    public JsonPart Resolved => Target ?? this;

    /// <summary>Whether a <c>$ref</c> stands for it.</summary>
    public bool IsShared { get; set; }

    /// <summary>The name of an unknown member that lies in it, or refers to it; null for none.</summary>
    public string? UnknownName { get; private set; }

    /// <summary>The same object in the other document, once <see cref="PartMatcher"/> has found it.</summary>
    public JsonPart? Counterpart { get; set; }

    /// <summary>Reads a name or a scalar as text. A malformed one equals no name of a class or a member.</summary>
    public static string ReadName(ref Utf8JsonReader reader)
    {
        if (!reader.ValueIsEscaped)
            return Encoding.UTF8.GetString(reader.ValueSpan);
        try
        {
            return reader.GetString()!;
        }
        catch (InvalidOperationException)
        {
            return Encoding.UTF8.GetString(reader.ValueSpan);
        }
    }

    /// <summary>Sets <see cref="UnknownName"/>, also of the parts around it.</summary>
    public void NoteUnknown(string name)
    {
        for (var part = this; part is { UnknownName: null }; part = part.Parent)
            part.UnknownName = name;
    }
}
