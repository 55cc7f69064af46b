using System.Diagnostics.CodeAnalysis;
using GrainDb.Client;
using GrainDb.Providers.Rows;
using Orleans.Storage;

namespace GrainDb.Providers.Storage;

/// <summary>Where and how a grain's state is stored.</summary>
internal sealed class StateFormat(RowTable table, IGrainStorageSerializer serializer)
{
    /// <summary>
    /// Takes the place of a state that is cleared during a migration. Without a row, the old state would return.
    /// </summary>
    public static readonly Blob Cleared = new(ReadOnlyMemory<byte>.Empty, "application/vnd.graindb.cleared");

    private readonly string _mediaType = serializer
        is JsonGrainStorageSerializer
            or SystemTextJsonGrainStorageSerializer
        ? RowJson.MediaType
        : "application/octet-stream";

    public RowTable Table => table;

    public static bool IsState([NotNullWhen(true)] Blob? value) =>
        value is { } stored && stored.MediaType != Cleared.MediaType;

    public static string Describe(string stateName, GrainId grain) => $"State '{stateName}' of grain {grain}";

    public string KeyOf(GrainId grain, string stateName) => $"{table.Root}{RowKey.Of(grain)}/{RowKey.Part(stateName)}";

    public Blob Encode<T>(T state) => new(serializer.Serialize(state).ToMemory(), _mediaType);

    public T? Decode<T>(Blob value) => serializer.Deserialize<T>(value.Bytes);
}
