using System.Text;

namespace GrainDb.Engine.Filters;

/// <summary>
/// A stored value while it is evaluated. References can lead to one part many times, and in circles. So a document with
/// references remembers what was found in each part, and the work stays proportional to its size.
/// </summary>
internal readonly ref struct Document
{
    private readonly Notes? _notes;

    public Document(ReadOnlySpan<byte> value, bool followsRefs)
    {
        Root = JsonWalk.Root(value);
        _notes = followsRefs && value.IndexOf("\"$ref\""u8) >= 0 ? new() : null;
    }

    public ReadOnlySpan<byte> Root { get; }

    public bool HasRefs => _notes is not null;

    /// <summary>The object for which a reference stands, or <c>null</c> without one. Any other value stays.</summary>
    public ReadOnlySpan<byte> Resolve(ReadOnlySpan<byte> json)
    {
        if (_notes is null || json is not [(byte)'{', ..] || !JsonWalk.Root(json[1..]).StartsWith("\"$ref\""u8))
            return json;
        _notes.Objects ??= JsonWalk.FindIds(Root);
        var id = Encoding.Latin1.GetString(JsonWalk.Member(json, "$ref"u8));
        return _notes.Objects.TryGetValue(id, out var place) ? Root[place] : "null"u8;
    }

    /// <summary>Finds the piece of a part that was remembered for a question.</summary>
    public bool TryRecall(object question, ReadOnlySpan<byte> part, out Range answer)
    {
        answer = default;
        return _notes?.Answers is { } answers
            && Root.Overlaps(part, out var at)
            && answers.TryGetValue((question, at), out answer);
    }

    /// <summary>The answer lies within the part, or is empty.</summary>
    public void Remember(object question, ReadOnlySpan<byte> part, ReadOnlySpan<byte> answer)
    {
        if (_notes?.Objects is not null && Root.Overlaps(part, out var at))
            (_notes.Answers ??= [])[(question, at)] = part.Overlaps(answer, out var start)
                ? start..(start + answer.Length)
                : default;
    }

    private sealed class Notes
    {
        public Dictionary<string, Range>? Objects { get; set; }

        public Dictionary<(object Question, int Part), Range>? Answers { get; set; }
    }
}
