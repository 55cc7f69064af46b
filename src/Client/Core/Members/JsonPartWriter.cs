using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace GrainDb.Client.Core.Members;

/// <summary>
/// Writes parsed parts as JSON. A reader resolves a <c>$ref</c> only to an object that it has passed, and refuses two
/// objects with one <c>$id</c>. So each copied object gets a free number, and stands whole where it first occurs.
/// </summary>
internal sealed class JsonPartWriter
{
    private readonly ArrayBufferWriter<byte> _json = new();

    /// <summary>The numbers of the objects that have been written.</summary>
    private readonly Dictionary<JsonPart, int> _numbers = [];

    /// <summary>Null unless it writes one part alone.</summary>
    private HashSet<JsonPart>? _outside;
    private bool _isSibling;
    private int _lastNumber;

    /// <summary>Writes the new document, and in each object the unknown members of its counterpart.</summary>
    /// <exception cref="NotSupportedException">An unknown member has no place in it.</exception>
    public static ReadOnlyMemory<byte> WriteMerged(JsonPart written, bool isSibling)
    {
        var writer = new JsonPartWriter { _isSibling = isSibling, _lastNumber = HighestId(written) };
        writer.WriteNew(written);
        return writer._json.WrittenMemory;
    }

    /// <summary>Writes a part as a document of its own, without its unknown members.</summary>
    /// <param name="part">The part.</param>
    /// <param name="outside">References to these become null.</param>
    public static ReadOnlyMemory<byte> WriteAlone(JsonPart part, HashSet<JsonPart> outside)
    {
        var writer = new JsonPartWriter { _outside = outside };
        writer.WriteCopy(part, within: "");
        return writer._json.WrittenMemory;
    }

    private static int HighestId(JsonPart part) =>
        (part.Members?.Select(member => member.Value) ?? part.Elements ?? [])
            .Select(HighestId)
            .Append(part.Id ?? 0)
            .Max();

    private void WriteNew(JsonPart part)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (part.Id is { } id)
            _numbers[part] = id;
        if (part.Members is not null)
            WriteNewObject(part, part.Counterpart?.Members ?? []);
        else if (part.Elements is not null)
            WriteArray(part.Elements, WriteNew);
        else
            _json.Write(part.Text.Span);
    }

    private void WriteNewObject(JsonPart part, List<JsonMember> stored)
    {
        var carried = FindCarried(part, stored);

        // The name of a class that this program lacks counts only as the first member. It replaces the declared one's.
        var first = stored.Find(member => member.Name != "$id");
        var leading = first?.Value is { Members: null, Elements: null } && carried.Remove(first) ? first : null;

        _json.Write("{"u8);
        foreach (var member in part.Members!.Where(member => member.Role == MemberRole.Metadata))
        {
            if (member.Name != leading?.Name)
                WriteMember(member, WriteNew);
        }

        if (leading is not null)
            WriteMember(leading, WriteNew);
        foreach (var member in part.Members!.Where(member => member.Role != MemberRole.Metadata))
            WriteMember(member, WriteNew);
        foreach (var member in carried)
            WriteMember(member, value => WriteCopy(value, member.Name));
        _json.Write("}"u8);
    }

    /// <summary>
    /// The new object can have unknown members too: those of a sibling, or those of a subclass that is stored without
    /// its name. No name may occur twice.
    /// </summary>
    private List<JsonMember> FindCarried(JsonPart part, List<JsonMember> stored)
    {
        var carried = stored.FindAll(member => member.Role == MemberRole.Unknown);
        if (carried.Count == 0)
            return carried;
        var present = part.Members!.Where(member => member.Role == MemberRole.Unknown)
            .ToLookup(
                member => member.Name,
                member => member.Value.Text,
                part.Class!.IgnoresCase ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal
            );
        if (
            _isSibling
            && carried.Find(member =>
                present[member.Name].Any(text => !text.Span.SequenceEqual(member.Value.Text.Span))
            )
                is { } disputed
        )
            throw new NotSupportedException(
                $"Its siblings differ in the stored member '{disputed.Name}', which the class lacks and so cannot "
                    + "merge. Add it to the class, with [JsonIgnore] if it may go."
            );
        carried.RemoveAll(member => present.Contains(member.Name));
        return carried;
    }

    /// <param name="part">No reference.</param>
    /// <param name="within">The unknown member that is being written.</param>
    private void WriteCopy(JsonPart part, string within)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (part.Target is { } target)
            WriteReference(target, within);
        else if (
            _numbers.ContainsKey(part) || (_outside is null && part.Counterpart is not null && part.Id is not null)
        )
            WriteReference(part, within);
        else if (part.Members is not null)
            WriteCopiedObject(part, within);
        else if (part.Elements is not null)
            WriteArray(part.Elements, element => WriteCopy(element, within));
        else
            _json.Write(part.Text.Span);
    }

    private void WriteReference(JsonPart target, string within)
    {
        var present = _outside is null ? target.Counterpart ?? target : target;
        if (_numbers.TryGetValue(present, out var number))
            WriteText(string.Create(CultureInfo.InvariantCulture, $$"""{"$ref":"{{number}}"}"""));
        else if (_outside?.Contains(target) == true)
            _json.Write("null"u8);
        else if (present == target)
            WriteCopiedObject(target, within);
        else
            throw new NotSupportedException(
                $"The stored member '{within}', which the class lacks, refers to an object that now comes after it. "
                    + "Add it to the class, with [JsonIgnore] if it may go."
            );
    }

    private void WriteCopiedObject(JsonPart part, string within)
    {
        if (part.Id is not null)
            _numbers[part] = ++_lastNumber;
        _json.Write("{"u8);
        foreach (var member in part.Members!)
        {
            if (part.Id is not null && member is { Role: MemberRole.Metadata, Name: "$id" })
                WriteMember(member, _ =>
                    WriteText(string.Create(CultureInfo.InvariantCulture, $"\"{_numbers[part]}\""))
                );
            else if (_outside is null || member.Role != MemberRole.Unknown)
                WriteMember(member, value => WriteCopy(value, within));
        }

        _json.Write("}"u8);
    }

    private void WriteMember(JsonMember member, Action<JsonPart> writeValue)
    {
        _json.Write(_json.WrittenSpan[^1] == '{' ? "\""u8 : ",\""u8);
        _json.Write(member.RawName.Span);
        _json.Write("\":"u8);
        writeValue(member.Value);
    }

    private void WriteArray(List<JsonPart> elements, Action<JsonPart> writeElement)
    {
        _json.Write("["u8);
        foreach (var (place, element) in elements.Index())
        {
            if (place > 0)
                _json.Write(","u8);
            writeElement(element);
        }

        _json.Write("]"u8);
    }

    private void WriteText(string text) => Encoding.UTF8.GetBytes(text, _json);
}
