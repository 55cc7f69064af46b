using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.IO.Compression;
using System.Text.Json;
using GrainDb.Client;
using GrainDb.Client.Core.Members;
using GrainDb.Client.Core.Queries;
using GrainDb.Providers.Rows;
using GrainDb.Shared;
using Orleans.Storage;

namespace GrainDb.Providers.Storage;

/// <summary>Where and how a grain's state is stored.</summary>
internal sealed class StateFormat(RowTable table, IGrainStorageSerializer serializer)
{
    /// <summary>
    /// Takes the place of a state that is cleared during a migration. Without a row, the old state would return.
    /// </summary>
    public static readonly Blob Cleared = new(ReadOnlyMemory<byte>.Empty, "application/vnd.graindb.cleared");

    private const string Compressed = "application/gzip";

    /// <summary>Not every Orleans 10 has the second of these classes.</summary>
    private readonly string _mediaType =
        serializer is JsonGrainStorageSerializer || serializer.GetType().Name == "SystemTextJsonGrainStorageSerializer"
            ? RowJson.MediaType
            : "application/octet-stream";

    /// <summary>Null unless the serializer is Orleans' one for System.Text.Json, which loses participants.</summary>
    private readonly Lazy<JsonSerializerOptions?> _forTransactions = new(() =>
        serializer.GetType().FullName == "Orleans.Storage.SystemTextJsonGrainStorageSerializer"
        && SerializerShapes.FindSettings(serializer) is JsonSerializerOptions options
            ? TransactionRecords.WithParticipants(options)
            : null
    );

    private readonly ConcurrentDictionary<Type, MemberContract?> _contracts = [];

    public RowTable Table => table;

    /// <summary>Null if the user has named the serializer, and for events.</summary>
    public StateSerializer? Own => serializer as StateSerializer;

    public string SerializerName => serializer.GetType().Name;

    public bool IsJson => _mediaType == RowJson.MediaType;

    /// <summary>Whether all rows of a type are JSON. Those of <see cref="Subscriptions"/> may be compressed.</summary>
    public bool StoresAsJson(Type type) => IsJson && !Subscriptions.AreOfType(type);

    /// <summary>For queries; null unless the serializer is a known one for JSON.</summary>
    public ValueShape? ShapeOf<T>() => StoresAsJson(typeof(T)) ? SerializerShapes.Find(serializer, typeof(T)) : null;

    /// <summary>Tells which stored members are unknown; null unless the serializer is a known one for JSON.</summary>
    public MemberContract? ContractOf<T>() => ContractOf(typeof(T));

    /// <inheritdoc cref="ContractOf{T}"/>
    public MemberContract? ContractOf(Type type) =>
        _contracts.GetOrAdd(type, static (type, format) => format.FindContract(type), this);

    public static bool IsState([NotNullWhen(true)] Blob? value) =>
        value is { } stored && stored.MediaType != Cleared.MediaType;

    public static string Describe(string stateName, GrainId grain) => $"State '{stateName}' of grain {grain}";

    public string KeyOf(GrainId grain, string stateName) => $"{table.Root}{RowKey.Of(grain)}/{RowKey.Part(stateName)}";

    /// <summary>The beginning of the keys of all grains of a type.</summary>
    public string PrefixOf(GrainType type) => $"{table.Root}{RowKey.Part(type.AsSpan())}/";

    public Blob Encode<T>(T state)
    {
        var bytes = Serialize(state).ToMemory();
        return bytes.Length > Subscriptions.MaxPlainBytes && Subscriptions.Are(state)
            ? Compress(bytes, CompressionLevel.Fastest)
            : new(bytes, _mediaType);
    }

    /// <summary>
    /// Only for <see cref="Subscriptions"/> that do not fit otherwise. With their many random ids,
    /// <see cref="CompressionLevel.SmallestSize"/> gives a larger result than this level.
    /// </summary>
    public Blob EncodeSmallest<T>(T state) => Compress(Serialize(state).ToMemory(), CompressionLevel.Optimal);

    /// <summary>Reads a value back before it is stored.</summary>
    /// <returns>A sentence that names what the serializer loses; null if it loses nothing.</returns>
    public string? FindLoss<T>(T original, Blob value, StoredAs kind) =>
        FindLoss(original, () => Decode<T>(value), kind);

    /// <inheritdoc cref="FindLoss{T}(T, Blob, StoredAs)"/>
    public static string? FindLoss<T>(T original, Func<T?> restore, StoredAs kind)
    {
        if (original is null)
            return null;
        try
        {
            return StateComparison.FindDifference(original, restore(), kind) is { } difference
                ? $"The serializer does not restore {difference}."
                : null;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return $"The serializer cannot read {original.GetType().Name} back: {exception.Message}";
        }
    }

    public T? Decode<T>(Blob value)
    {
        // A person has repaired the state in an editor. The bytes of another serializer can look like a mark.
        if (IsJson && JsonEncoding.FindMark(value.Bytes.Span) is not null)
            return Deserialize<T>(new BinaryData(JsonEncoding.ToUtf8(value.Bytes.ToArray())));
        if (value.MediaType != Compressed)
            return Deserialize<T>(new BinaryData(value.Bytes));
        using var packed = new GZipStream(new MemoryStream(value.Bytes.ToArray()), CompressionMode.Decompress);
        return Deserialize<T>(BinaryData.FromStream(packed));
    }

    private static Blob Compress(ReadOnlyMemory<byte> bytes, CompressionLevel level)
    {
        using var packed = new MemoryStream();
        using (var packer = new GZipStream(packed, level))
            packer.Write(bytes.Span);
        return new(packed.ToArray(), Compressed);
    }

    private MemberContract? FindContract(Type type) =>
        (StoresAsJson(type) ? SerializerShapes.FindSettings(serializer) : null) switch
        {
            Newtonsoft.Json.JsonSerializerSettings settings => new NewtonsoftTypes(settings).Of(type),
            JsonSerializerOptions options => SystemJsonContract.Of(options.GetTypeInfo(type)),
            _ => null,
        };

    private BinaryData Serialize<T>(T state) =>
        TransactionRecords.Is<T>() && _forTransactions.Value is { } options
            ? BinaryData.FromObjectAsJson(state, options)
            : serializer.Serialize(state);

    private T? Deserialize<T>(BinaryData stored) =>
        TransactionRecords.Is<T>() && _forTransactions.Value is { } options
            ? stored.ToObjectFromJson<T>(options)
            : serializer.Deserialize<T>(stored);
}
