using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace GrainDb.Providers.Storage;

/// <summary>Who reads a document next. That decides in which of its places a shared object stands whole.</summary>
internal enum ArrangedFor
{
    /// <summary>
    /// Orleans' own serializer too, as in a silo of 0.7.0. An object stands in its first public place. If that has no
    /// public setter, the next place has a copy, whose <c>$id</c> names the original.
    /// </summary>
    Storage,

    /// <summary>
    /// <see cref="StateSerializer"/>. An object stands in the first place that a read is sure to set.
    /// </summary>
    Reading,

    /// <summary>
    /// The carrying of unknown members. As for reading, but those members keep sharing their objects.
    /// </summary>
    Carrying,
}

/// <summary>
/// Newtonsoft.Json writes an object whole in its first place, and as a <c>$ref</c> in the others. A reader that skips
/// the first place gets null in the others, without an error. This moves such objects to where a reader finds them.
/// </summary>
internal sealed class SharedObjects
{
    /// <summary>The <c>$id</c> of a copy is this, and the <c>$id</c> of its original.</summary>
    private const string CopyOf = "$ref:";

    public static readonly JsonDocumentOptions Lenient = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = 1000,
    };

    private readonly ArrangedFor _purpose;

    /// <summary>Both by the <c>$id</c> in the given document.</summary>
    private readonly Dictionary<string, JsonElement> _objects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (string Id, bool IsRead)> _written = new(StringComparer.Ordinal);

    /// <summary>The result. A private member leaves a gap in it, which is filled after all public ones.</summary>
    private readonly List<ArrayBufferWriter<byte>> _pieces = [];
    private readonly List<(ArrayBufferWriter<byte> Gap, JsonElement Value, NewtonsoftContract? Contract)> _private = [];
    private ArrayBufferWriter<byte> _text;
    private int _lastId;

    private SharedObjects(ArrangedFor purpose, int lastId)
    {
        _purpose = purpose;
        _lastId = lastId;
        _text = AddPiece();
    }

    /// <summary>Whether the next reader may skip a place.</summary>
    private enum Skipped
    {
        No,
        OnlyThis,
        WithParts,
    }

    /// <summary>The usual state has none, and costs only this search.</summary>
    public static bool AreIn(ReadOnlySpan<byte> json) => json.IndexOf("\"$ref"u8) >= 0;

    public static bool HasCopies(ReadOnlySpan<byte> json) => json.IndexOf("\"$ref:"u8) >= 0;

    public static ReadOnlyMemory<byte> Arrange(ReadOnlyMemory<byte> json, NewtonsoftContract root, ArrangedFor purpose)
    {
        using var document = JsonDocument.Parse(json, Lenient);
        return new SharedObjects(purpose, lastId: 0).WriteWhole(document.RootElement, document.RootElement, root);
    }

    /// <summary>
    /// Makes a document of a part of another, with all objects that it refers to, and with new numbers.
    /// </summary>
    public static ReadOnlyMemory<byte> Extract(JsonElement document, JsonElement part, int lastId) =>
        new SharedObjects(ArrangedFor.Carrying, lastId).WriteWhole(document, part, contract: null);

    /// <summary>The serializer's own members come first. A later one of that name is the key of a dictionary.</summary>
    private static string? TextOf(JsonElement value, string name)
    {
        foreach (var member in value.EnumerateObject())
        {
            if (JsonMarshal.GetRawUtf8PropertyName(member) is not [(byte)'$', ..])
                break;
            if (member.NameEquals(name) && member.Value.ValueKind == JsonValueKind.String)
                return member.Value.GetString();
        }

        return null;
    }

    private static IEnumerable<(JsonProperty Member, NewtonsoftContract? Contract, SetBy SetBy)> MembersOf(
        JsonElement value,
        NewtonsoftContract? declared
    )
    {
        var own = declared?.OfClass(TextOf(value, "$type"));
        foreach (var member in value.EnumerateObject())
        {
            var (contract, setBy) = own?.Describe(member.Name) ?? (null, SetBy.Both);
            yield return (member, contract, setBy);
        }
    }

    private ReadOnlyMemory<byte> WriteWhole(JsonElement document, JsonElement part, NewtonsoftContract? contract)
    {
        Find(document, contract);
        Write(part, contract, Skipped.No);
        foreach (var member in _private)
        {
            _text = member.Gap;
            Write(member.Value, member.Contract, Skipped.WithParts);
        }

        var whole = new ArrayBufferWriter<byte>();
        foreach (var piece in _pieces)
            whole.Write(piece.WrittenSpan);
        return whole.WrittenMemory;
    }

    private ArrayBufferWriter<byte> AddPiece()
    {
        _pieces.Add(new());
        return _pieces[^1];
    }

    private void Find(JsonElement value, NewtonsoftContract? contract)
    {
        if (contract is { IsPlainJson: true })
            return;
        if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in value.EnumerateArray())
                Find(item, contract?.ItemContract);
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            // Serializers count their objects. Any other $id is a user's data, as in a JSON schema.
            if (TextOf(value, "$id") is { } id && id.All(char.IsAsciiDigit) && !_objects.TryAdd(id, value))
                throw new NotSupportedException(
                    $"Two objects have the $id {id}. Remove [JsonExtensionData], which keeps old numbers."
                );
            foreach (var each in MembersOf(value, contract))
                Find(each.Member.Value, each.Contract);
        }
    }

    private void Write(JsonElement value, NewtonsoftContract? contract, Skipped skipped)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (contract is { IsPlainJson: true } || value.ValueKind is not (JsonValueKind.Array or JsonValueKind.Object))
            _text.Write(JsonMarshal.GetRawUtf8Value(value));
        else if (value.ValueKind == JsonValueKind.Object)
            WriteObject(value, contract, skipped);
        else
        {
            _text.Write("["u8);
            foreach (var (place, item) in value.EnumerateArray().Index())
            {
                _text.Write(place == 0 ? [] : ","u8);
                Write(item, contract?.ItemContract, skipped == Skipped.WithParts ? skipped : Skipped.No);
            }

            _text.Write("]"u8);
        }
    }

    private void WriteObject(JsonElement value, NewtonsoftContract? contract, Skipped skipped)
    {
        var given = (TextOf(value, "$ref") ?? TextOf(value, "$id"))?.Replace(CopyOf, "", StringComparison.Ordinal);
        if (given is null || !_objects.TryGetValue(given, out var whole))
        {
            WriteMembers(value, contract, skipped, id: null);
            return;
        }

        var isWritten = _written.TryGetValue(given, out var earlier);
        if (isWritten && (earlier.IsRead || skipped != Skipped.No))
        {
            Encoding.UTF8.GetBytes($$"""{"$ref":"{{earlier.Id}}"}""", _text);
            return;
        }

        var id =
            isWritten && _purpose == ArrangedFor.Storage
                ? CopyOf + earlier.Id
                : (++_lastId).ToString(CultureInfo.InvariantCulture);
        _written[given] = (id, skipped == Skipped.No);
        WriteMembers(whole, contract, skipped, id);
    }

    private void WriteMembers(JsonElement value, NewtonsoftContract? declared, Skipped skipped, string? id)
    {
        // In storage a private field has the last word, because a carried member that shows it may be out of date.
        var last = _purpose == ArrangedFor.Storage ? SetBy.OursOnly : SetBy.Unknown;
        _text.Write("{"u8);
        foreach (
            var (place, (member, contract, setBy)) in MembersOf(value, declared)
                .OrderBy(each => each.SetBy == last)
                .Index()
        )
        {
            _text.Write(place == 0 ? "\""u8 : ",\""u8);
            _text.Write(JsonMarshal.GetRawUtf8PropertyName(member));
            _text.Write("\":"u8);
            if (id is not null && member.NameEquals("$id"u8))
            {
                Encoding.UTF8.GetBytes($"\"{id}\"", _text);
                id = null;
            }
            else if (skipped == Skipped.WithParts)
                Write(member.Value, contract, skipped);
            else if (_purpose == ArrangedFor.Storage && setBy == SetBy.OursOnly)
            {
                _private.Add((AddPiece(), member.Value, contract));
                _text = AddPiece();
            }
            else
                Write(member.Value, contract, SkippedIf(setBy));
        }

        _text.Write("}"u8);
    }

    private Skipped SkippedIf(SetBy setBy) =>
        (_purpose, setBy) switch
        {
            (ArrangedFor.Storage, SetBy.OursIfPublic) => Skipped.OnlyThis,
            (ArrangedFor.Reading or ArrangedFor.Carrying, SetBy.Neither) => Skipped.WithParts,
            (ArrangedFor.Reading, SetBy.Unknown) => Skipped.WithParts,
            _ => Skipped.No,
        };
}
