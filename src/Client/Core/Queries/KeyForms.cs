using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Shared;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// How the client's <c>Key</c> is stored: as an object with its bytes in base64, and with <c>KeyTextConverter</c> also
/// as text. The converters of a serializer decide that, so trial reads and writes tell.
/// </summary>
internal sealed class KeyForms
{
    /// <summary>One byte that is not UTF-8, so that every form writes it as an object.</summary>
    private const string Binary = "/w==";

    private readonly ValueShape _shape;
    private readonly string _name;

    private KeyForms(ValueShape shape, string name)
    {
        (_shape, _name) = (shape, name);
        HasText = ValueShape.Try(() => shape.Write(Expressions.DefaultOf(shape.Plain)!)) is JsonValue;
    }

    /// <summary>Whether one key can be stored in two forms, which no single field of a query finds.</summary>
    public bool HasText { get; }

    /// <param name="shape">Of any type.</param>
    /// <param name="name">What its serializer calls a member <c>Bytes</c>.</param>
    /// <returns>Null for another type, and for keys that a converter of the user stores in its own way.</returns>
    public static KeyForms? Of(ValueShape shape, string name)
    {
        if (shape.Plain.FullName != "GrainDb.Client.Key")
            return null;
        var sample = new JsonObject { [name] = Binary };
        return
            shape.TryRead(sample.ToJsonString()) is { } key
            && JsonNode.DeepEquals(ValueShape.Try(() => shape.Write(key)), sample)
            ? new(shape, name)
            : null;
    }

    /// <summary>Refuses an order, a group or an index that would see only one of two forms.</summary>
    public static StoredPlace RequireOneForm(StoredPlace place) =>
        place.Shape.KeyForms is { HasText: true }
            ? throw Expressions.Refuse(
                place.Source,
                "with KeyTextConverter a key is stored as a string or as an object, so only Where can use it; "
                    + "to sort, group or index it, declare the member as a string"
            )
            : place;

    /// <summary>The condition that a place has one of some keys, in any form.</summary>
    public JsonObject In(StoredPlace place, object?[] keys)
    {
        var whole = place with { Shape = new PartShape(_shape.Plain, _shape.Write) };
        return Conditions.Join(
            "or",
            Conditions.In(whole, keys.Where(key => key is null || _shape.Write(key) is JsonValue)),
            Conditions.In(BytesOf(place), keys.OfType<object>())
        );
    }

    /// <summary>The member of the object that conditions compare, and that an index must therefore have.</summary>
    public StoredPlace BytesOf(StoredPlace place) =>
        place with
        {
            Path = place.Path + (PathSyntax.IsPlainName(_name) ? $".{_name}" : PathSyntax.Quote(_name)),
            Shape = new PartShape(_shape.Plain, key => Base64Of(key)),

            // A text has no such member either. Otherwise it was left out because the key is empty.
            Missing = [.. place.Missing, HasText ? null : Expressions.DefaultOf(_shape.Plain)],
        };

    private string Base64Of(object key) =>
        _shape.Write(key) switch
        {
            JsonValue text => Convert.ToBase64String(Encoding.UTF8.GetBytes((string)text!)),
            var parts => (string?)parts![_name] ?? "",
        };
}
