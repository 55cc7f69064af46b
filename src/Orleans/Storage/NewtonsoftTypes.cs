using System.Collections.Concurrent;
using Newtonsoft.Json;

namespace GrainDb.Providers.Storage;

/// <summary>The <see cref="NewtonsoftContract"/> of each type, for one serializer.</summary>
internal sealed class NewtonsoftTypes(JsonSerializerSettings settings)
{
    private readonly ConcurrentDictionary<Type, NewtonsoftContract> _byType = [];
    private readonly ConcurrentDictionary<string, NewtonsoftContract> _byName = new(StringComparer.Ordinal);

    public JsonSerializerSettings Settings => settings;

    /// <summary>Only to ask for its parts, because it remembers the objects that it writes.</summary>
    public JsonSerializer Serializer { get; } = JsonSerializer.CreateDefault(settings);

    public NewtonsoftContract Of(Type type) => _byType.GetOrAdd(type, static (type, all) => new(type, all), this);

    /// <param name="name">The value of a <c>$type</c>, such as <c>List`1[[Shop.Item, Shop]], mscorlib</c>.</param>
    public NewtonsoftContract? Find(string name)
    {
        if (_byName.TryGetValue(name, out var known))
            return known;
        var comma = name.IndexOf(',', name.LastIndexOf(']') + 1);
        try
        {
            var type =
                comma < 0
                    ? Serializer.SerializationBinder.BindToType(assemblyName: null, name)
                    : Serializer.SerializationBinder.BindToType(name[(comma + 1)..].Trim(), name[..comma].Trim());
            return type is null ? null : _byName[name] = Of(type);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }
}
