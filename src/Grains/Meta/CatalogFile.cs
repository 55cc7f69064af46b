using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Meta;

/// <summary>
/// <c>catalog.json</c>: the rows of the meta range as this node last saw them. A node that starts in a region which is cut off goes on with them. It is only a
/// copy, so a node without a readable one waits for the meta range. Not thread-safe.
/// </summary>
internal sealed partial class CatalogFile(NodeOptions node, NodeStorage storage, TimeProvider time, ILogger<CatalogFile> logger)
{
    private const int Format = 1;

    /// <summary>Rows that have not changed are written again this often, because the age of the copy decides whether its API keys still count.</summary>
    private static readonly TimeSpan Renewal = TimeSpan.FromMinutes(5);

    private readonly string _path = Path.Combine(node.DataDirectory, "catalog.json");
    private (Timestamp Version, long At)? _saved;
    private bool _hasFailed;

    /// <summary>Keeps rows that the meta range has just confirmed.</summary>
    public void Save(Timestamp version, IReadOnlyList<ScanItem> rows)
    {
        if (_saved is var (known, at) && known == version && time.GetElapsedTime(at) < Renewal)
            return;
        try
        {
            var content = new Content(Format, time.GetUtcNow(), [.. rows.Select(row => new Row(Encoding.UTF8.GetString(row.Key.Span), row.Version.Value, row.Value))]);
            DurableFile.Replace(storage.Files, _path, JsonSerializer.SerializeToUtf8Bytes(content, Json.Default.Content));
            (_saved, _hasFailed) = ((version, time.GetTimestamp()), false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            if (!_hasFailed)
                Unusable(logger, exception.Message);
            _hasFailed = true;
        }
    }

    /// <returns>Null if there is no readable copy of this node's database.</returns>
    public (MetaSnapshot Snapshot, TimeSpan Age)? TryLoad()
    {
        try
        {
            if (!storage.Files.FileExists(_path) || JsonSerializer.Deserialize(DurableFile.ReadAll(storage.Files, _path), Json.Default.Content) is not { Format: Format } content)
                return null;
            var snapshot = MetaSnapshot.FromRows(content.Rows.Select(row => row.ToItem()));
            return snapshot.Catalog.DatabaseId == storage.Identity.DatabaseId ? (snapshot, (time.GetUtcNow() - content.ConfirmedAt).Duration()) : null;
        }
        catch (Exception exception) when (exception is IOException or JsonException or InvalidDataException or WalCorruptionException)
        {
            if (!_hasFailed)
                Unusable(logger, exception.Message);
            _hasFailed = true;
            return null;
        }
    }

    [LoggerMessage(2510, LogLevel.Warning, "catalog.json cannot be used, so this node cannot start while its region is cut off: {Reason}")]
    private static partial void Unusable(ILogger logger, string reason);

    internal sealed record Content(int Format, DateTimeOffset ConfirmedAt, Row[] Rows);

    internal sealed record Row(string Key, ulong Version, ReadOnlyMemory<byte> Value)
    {
        public ScanItem ToItem() => new(MetaRows.Bytes(Key), new Timestamp(Version), MetaRows.ContentType, Value);
    }

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
    [JsonSerializable(typeof(Content))]
    internal sealed partial class Json : JsonSerializerContext;
}
