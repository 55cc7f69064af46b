using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Makes a state readable in which a <c>$type</c> names a class that no read can create, such as a LINQ query. Orleans'
/// serializer stores such values, and does not notice them if their member has no public setter.
/// </summary>
internal sealed class UncreatableValues
{
    private readonly NewtonsoftTypes _types;
    private readonly bool _maySkip;
    private bool _isChanged;

    private UncreatableValues(NewtonsoftTypes types, bool maySkip) => (_types, _maySkip) = (types, maySkip);

    /// <summary>A collection loses its class, so that a read makes a list or a dictionary of its items.</summary>
    /// <param name="json">A state that could not be read.</param>
    /// <param name="type">Its declared type.</param>
    /// <param name="types">Of the serializer.</param>
    /// <param name="maySkip">Whether to skip a member with another such value, as Orleans does.</param>
    /// <returns>Null if the read has failed for another reason.</returns>
    public static byte[]? TryMend(ReadOnlyMemory<byte> json, Type type, NewtonsoftTypes types, bool maySkip)
    {
        var mending = new UncreatableValues(types, maySkip);
        try
        {
            var root = JsonNode.Parse(json.Span, nodeOptions: null, SharedObjects.Lenient);
            return mending.Mend(root, types.Of(type)) && mending._isChanged
                ? JsonSerializer.SerializeToUtf8Bytes(root)
                : null;
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException)
        {
            return null; // no JSON, or a name that stands twice
        }
    }

    /// <returns>False if it still has a value that cannot be created.</returns>
    private bool Mend(JsonNode? value, NewtonsoftContract? declared)
    {
        if (declared is null || declared.IsPlainJson)
            return true;
        if (value is JsonArray items)
            return items.All(item => Mend(item, declared.ItemContract));
        if (value is not JsonObject members)
            return true;

        var name = declared.TypeMember is { } member && members[member] is JsonValue text ? text.ToString() : null;
        var own = name is null ? declared : _types.Find(name);
        if (declared.IsCollection && name is not null && own?.CanCreateEmpty() != true)
        {
            _isChanged = members.Remove(declared.TypeMember!);
            own = declared;
        }

        // A class that the program lacks was renamed. The read must fail for it, or the next write would erase it.
        if (own is null)
            return Type.GetType(name!, throwOnError: false) is null;
        return members.ToList().TrueForAll(each => MendMember(members, each.Key, own));
    }

    private bool MendMember(JsonObject owner, string name, NewtonsoftContract own)
    {
        var (contract, setBy) = own.Describe(name);
        if (setBy is SetBy.Unknown or SetBy.Neither || Mend(owner[name], contract))
            return true;
        if (setBy != SetBy.OursIfPublic || !_maySkip)
            return false;

        // Under a name that no class has, the value still serves the references into it.
        var (place, value) = (owner.IndexOf(name), owner[name]);
        owner.RemoveAt(place);
        owner.Insert(place, $"{name} skipped", value);
        return _isChanged = true;
    }
}
