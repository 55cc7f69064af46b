using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace GrainDb.Client.Core.Members;

/// <summary>Parses a document along its contract, resolves its references, and marks its unknown members.</summary>
internal sealed class JsonPartParser(ReadOnlyMemory<byte> json, bool hasRefs)
{
    /// <summary>The objects by their <c>$id</c>, each with the unknown member in which it stands, if any.</summary>
    private readonly Dictionary<int, (JsonPart Part, string? Within)> _numbered = [];

    /// <summary>The outermost unknown member that is being parsed.</summary>
    private string? _within;

    /// <exception cref="JsonException">It is no JSON.</exception>
    /// <exception cref="NotSupportedException">A known member refers to an object in an unknown one.</exception>
    public static JsonPart Parse(ReadOnlyMemory<byte> json, MemberContract contract)
    {
        var reader = new Utf8JsonReader(json.Span, JsonPart.ReaderOptions);
        reader.Read();
        return new JsonPartParser(json, contract.HasRefs).ParseValue(ref reader, contract, parent: null);
    }

    /// <summary>Tells what a name stands for, and returns the contract of its value.</summary>
    /// <param name="reader">At the name.</param>
    /// <param name="owner">The class of the object; null if no contract describes it.</param>
    /// <param name="typeMember">The member that has named this class; null for none.</param>
    /// <param name="hasRefs">See <see cref="MemberContract.HasRefs"/>.</param>
    /// <param name="expected">See <see cref="MemberContract.FindMember"/>.</param>
    /// <returns>The name is null unless the class spells it.</returns>
    public static (MemberRole Role, MemberContract? Contract, string? Name) RoleAt(
        ref Utf8JsonReader reader,
        MemberContract? owner,
        string? typeMember,
        bool hasRefs,
        ref int expected
    )
    {
        if (hasRefs && (reader.ValueTextEquals("$id"u8) || reader.ValueTextEquals("$ref"u8)))
            return (MemberRole.Metadata, null, null);
        if (typeMember is not null && reader.ValueTextEquals(typeMember))
            return (MemberRole.Metadata, null, null);
        return owner?.Kind switch
        {
            ContractKind.Members when owner.FindMember(ref reader, ref expected) is { } member => (
                MemberRole.Known,
                member.Contract,
                member.Name
            ),
            ContractKind.Members when !owner.HasExtensionData => (MemberRole.Unknown, null, null),
            ContractKind.List when reader.ValueTextEquals("$values"u8) => (MemberRole.Elements, owner, null),
            ContractKind.Dictionary => (MemberRole.Known, owner.Items, null),
            _ => (MemberRole.Known, null, null),
        };
    }

    private JsonPart ParseValue(ref Utf8JsonReader reader, MemberContract? contract, JsonPart? parent)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        var part = new JsonPart(parent);
        var start = (int)reader.TokenStartIndex;
        if (contract?.Kind == ContractKind.Union)
            contract = contract.Classify(reader);
        if (contract is null && !hasRefs)
            reader.Skip(); // it is copied as a whole
        else if (reader.TokenType == JsonTokenType.StartObject)
            ParseObject(ref reader, contract, part);
        else if (reader.TokenType == JsonTokenType.StartArray)
            ParseArray(ref reader, contract, part);
        part.Text = json[start..(int)reader.BytesConsumed];
        return part;
    }

    private void ParseArray(ref Utf8JsonReader reader, MemberContract? contract, JsonPart array)
    {
        array.Class = contract?.Kind == ContractKind.List ? contract : null;
        array.Elements = [];
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            array.Elements.Add(ParseValue(ref reader, array.Class?.Items, array));
    }

    private void ParseObject(ref Utf8JsonReader reader, MemberContract? declared, JsonPart part)
    {
        var isNamed = false;
        part.Class = declared?.ClassAt(reader, out isNamed);
        part.Members = [];
        var typeMember = isNamed ? declared!.TypeMember : null;
        var expected = 0;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
        {
            var (role, contract, name) = RoleAt(ref reader, part.Class, typeMember, hasRefs, ref expected);
            name ??= JsonPart.ReadName(ref reader);
            var rawName = json.Slice((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length);
            reader.Read();
            if (role == MemberRole.Metadata && name != typeMember)
                NoteReference(ref reader, name, part);

            var outer = _within;
            if (role == MemberRole.Unknown)
            {
                _within = name;
                part.NoteUnknown(name);
            }

            var value = ParseValue(ref reader, contract, part);
            _within = outer;
            if (role == MemberRole.Elements)
                part.Elements = value.Elements;
            part.Members.Add(new(name, rawName, role, value));
        }
    }

    /// <summary>Serializers count their objects. Any other <c>$id</c> is a user's data, as in a JSON schema.</summary>
    private void NoteReference(ref Utf8JsonReader reader, string name, JsonPart part)
    {
        if (
            reader.TokenType != JsonTokenType.String
            || !int.TryParse(reader.ValueSpan, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        )
            return;
        if (name == "$id")
        {
            part.Id = number;
            _numbered.TryAdd(number, (part, _within));
            return;
        }

        if (!_numbered.TryGetValue(number, out var target))
            return;
        part.Target = target.Part;
        target.Part.IsShared = true;
        if (_within is not null)
            target.Part.NoteUnknown(_within); // the reference must find its object again
        else if (target.Within is not null)
            throw new NotSupportedException(
                $"The class lacks the stored member '{target.Within}', which has an object that another member "
                    + "shares. A read has not found that object, so the write would erase it. "
                    + "Add the member to the class."
            );
        else if (target.Part is { UnknownName: { } unknown, Text.IsEmpty: false })
            part.NoteUnknown(unknown); // unless it refers to an object around it, which is found by its own place
    }
}
