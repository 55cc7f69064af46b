using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Storage;

/// <summary>The location of the catalog, as a node knows it.</summary>
/// <param name="MetaRange">The catalog's descriptor.</param>
/// <param name="AsOf">
/// Version of the catalog row when this descriptor was first read from the catalog; zero if it came from elsewhere.
/// </param>
internal sealed record MetaPlace(RangeDescriptor MetaRange, ulong AsOf);

/// <summary>
/// <c>meta.json</c>: the last known location of the catalog, through which a node finds everything else. It is only
/// a hint. A node that no longer has the catalog says so, and the epochs of the replicas decide.
/// </summary>
internal static class MetaRangeFile
{
    private const string FileName = "meta.json";

    /// <summary>Whether a found location should replace the known one. A recovery raises the generation.</summary>
    public static bool IsNewer(MetaPlace found, MetaPlace known) =>
        CatalogRange.IsFormed(found.MetaRange)
        && (
            !CatalogRange.IsFormed(known.MetaRange)
            || found.MetaRange.Generation > known.MetaRange.Generation
            || (
                found.MetaRange.Generation == known.MetaRange.Generation
                && found.AsOf > known.AsOf
                && !IsSame(found.MetaRange, known.MetaRange)
            )
        );

    private static bool IsSame(RangeDescriptor left, RangeDescriptor right) =>
        left.Generation == right.Generation && left.Replicas.AsSpan().SequenceEqual(right.Replicas);

    public static MetaPlace? Load(IWalFileSystem files, string directory)
    {
        var path = Path.Combine(directory, FileName);
        if (files.IsMissing(path))
            return null;
        try
        {
            var bytes = DurableFile.ReadAll(files, path);
            using var json = JsonDocument.Parse(bytes);
            if (
                json.RootElement.ValueKind == JsonValueKind.Object
                && json.RootElement.TryGetProperty("metaRange", out _)
            )
                return json.Deserialize(MetaPlaceJson.Default.MetaPlace);
            return json.Deserialize(MetaPlaceJson.Default.RangeDescriptor) is { } metaRange
                ? new MetaPlace(metaRange, AsOf: 0) // earlier versions wrote no version
                : throw new InvalidDataException("the file contains null");
        }
        catch (Exception exception) when (exception is JsonException or InvalidDataException)
        {
            throw new WalCorruptionException(path, 0, exception.Message);
        }
    }

    public static void Save(IWalFileSystem files, string directory, MetaPlace place) =>
        DurableFile.Replace(
            files,
            Path.Combine(directory, FileName),
            JsonSerializer.SerializeToUtf8Bytes(place, MetaPlaceJson.Default.MetaPlace)
        );
}

/// <remarks>Metadata only: the generated fast path writes a null byte array as an empty string.</remarks>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    IgnoreReadOnlyProperties = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(MetaPlace))]
[JsonSerializable(typeof(RangeDescriptor))]
internal sealed partial class MetaPlaceJson : JsonSerializerContext;
