using System.Text;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Storage;

namespace GrainDb.Providers.Storage;

/// <summary>
/// The serializer of states unless the user names one: Orleans' JSON with the silo's settings, changed so that a state
/// comes back as it was. Orleans' own leaves out a false, skips private setters, and adds to a list that the
/// initializer has filled.
/// </summary>
/// <remarks>
/// What must hold: it reads all that Orleans' serializer has written, and Orleans' serializer reads from its JSON all
/// that it would read from its own. It extends Orleans' class, by which <see cref="StateFormat"/> knows JSON.
/// </remarks>
internal sealed class StateSerializer : JsonGrainStorageSerializer, IGrainStorageSerializer
{
    private readonly JsonSerializerSettings _settings;
    private readonly StateContracts _contracts;
    private readonly NewtonsoftTypes _types;

    private StateSerializer(JsonSerializerSettings settings, StateContracts contracts)
        : base(new(Options.Create(new OrleansJsonSerializerOptions { JsonSerializerSettings = settings })))
    {
        _settings = settings;
        _contracts = contracts;
        _types = new(settings);
    }

    /// <summary>It grows when a class is written or read for the first time.</summary>
    public int ClassesSeen => _contracts.Count;

    /// <summary>Returns the silo's serializer itself if the user has chosen another kind, or own contracts.</summary>
    public static IGrainStorageSerializer InPlaceOf(IGrainStorageSerializer ofSilo)
    {
        if (
            ofSilo.GetType() != typeof(JsonGrainStorageSerializer)
            || SerializerShapes.FindSettings(ofSilo) is not JsonSerializerSettings given
            || StateContracts.TryExtend(given) is not { } contracts
        )
            return ofSilo;

        var settings = new JsonSerializerSettings(given)
        {
            ContractResolver = contracts,
            DefaultValueHandling = given.DefaultValueHandling & ~DefaultValueHandling.Ignore,
            NullValueHandling = NullValueHandling.Include,
            SerializationBinder = new ListBinder(JsonSerializer.CreateDefault(given).SerializationBinder),
        };
        return new StateSerializer(settings, contracts);
    }

    public ReadOnlyMemory<byte> Arrange(ReadOnlyMemory<byte> json, Type type, ArrangedFor purpose) =>
        SharedObjects.Arrange(json, _types.Of(type), purpose);

    BinaryData IGrainStorageSerializer.Serialize<T>(T input)
    {
        var json = Serialize(input);
        return SharedObjects.AreIn(json.ToMemory().Span) ? new(Arrange(json, typeof(T), ArrangedFor.Storage)) : json;
    }

    /// <summary>Reads a state that is about to be stored, and fails where a later read would skip a value.</summary>
    public T ReadWhole<T>(ReadOnlyMemory<byte> json) => Read<T>(new(json), maySkip: false);

    T IGrainStorageSerializer.Deserialize<T>(BinaryData input) => Read<T>(input, maySkip: true);

    private T Read<T>(BinaryData input, bool maySkip)
    {
        try
        {
            return ReadWithSharedObjects<T>(input);
        }
        catch (JsonException) when (UncreatableValues.TryMend(input, typeof(T), _types, maySkip) is { } mended)
        {
            return ReadWithSharedObjects<T>(new(mended));
        }
    }

    private T ReadWithSharedObjects<T>(BinaryData input)
    {
        var json = input.ToMemory();
        if (!SharedObjects.AreIn(json.Span))
            return Deserialize<T>(input);
        try
        {
            if (!SharedObjects.HasCopies(json.Span))
                return ReadInOrder<T>(json);
        }
        catch (UnreadObjectException)
        {
            // The object stands in a member that a read skips, or in a later one.
        }

        return Deserialize<T>(new BinaryData(Arrange(json, typeof(T), ArrangedFor.Reading)));
    }

    private T ReadInOrder<T>(ReadOnlyMemory<byte> json)
    {
        var serializer = JsonSerializer.CreateDefault(_settings);
        serializer.ReferenceResolver = new StrictReferences(serializer.ReferenceResolver!);
        using var reader = new JsonTextReader(new StringReader(Encoding.UTF8.GetString(json.Span)));
        return serializer.Deserialize<T>(reader)!;
    }

#pragma warning disable CA1064, S3871 // It never leaves this class.
    private sealed class UnreadObjectException : Exception;
#pragma warning restore CA1064, S3871

    /// <summary>Newtonsoft.Json gives null for a reference to an object that it has not read.</summary>
    private sealed class StrictReferences(IReferenceResolver usual) : IReferenceResolver
    {
        public object ResolveReference(object context, string reference) =>
            usual.ResolveReference(context, reference) ?? throw new UnreadObjectException();

        public string GetReference(object context, object value) => usual.GetReference(context, value);

        public bool IsReferenced(object context, object value) => usual.IsReferenced(context, value);

        public void AddReference(object context, string reference, object value) =>
            usual.AddReference(context, reference, value);
    }

    /// <summary>
    /// For <c>IReadOnlyList&lt;T&gt; tags = [a, b]</c> the compiler makes a class that no serializer can create. A list
    /// fits wherever that class does.
    /// </summary>
    private sealed class ListBinder(ISerializationBinder ofSilo) : ISerializationBinder
    {
        public Type BindToType(string? assemblyName, string typeName) =>
            typeName.StartsWith("<>z__ReadOnly", StringComparison.Ordinal) && typeName.IndexOf('[') is > 0 and var items
                ? ofSilo.BindToType(typeof(List<>).Assembly.GetName().Name, typeof(List<>).FullName + typeName[items..])
                : ofSilo.BindToType(assemblyName, typeName);

        public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
            ofSilo.BindToName(serializedType, out assemblyName, out typeName);
    }
}
