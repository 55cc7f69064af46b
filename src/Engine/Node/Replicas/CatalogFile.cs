using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// <c>catalog.json</c>: the rows of the catalog as this node last saw them. A node that starts in a region which is
/// cut off goes on with them. It is only a copy, so a node without a readable one waits for the catalog.
/// </summary>
internal sealed partial class CatalogFile(
    INodeSettings node,
    NodeStorage storage,
    TimeProvider time,
    ILogger<CatalogFile> logger
) : ICatalogStore
{
    private const int Format = 1;

    /// <summary>
    /// Rows that have not changed are written again this often, because the age of the copy decides whether its API
    /// keys still count.
    /// </summary>
    private static readonly TimeSpan Renewal = TimeSpan.FromMinutes(5);

    private readonly string _path = Path.Combine(node.DataDirectory, "catalog.json");
    private readonly Lock _gate = new();
    private (Timestamp Version, long At)? _saved;
    private bool _hasFailed;

    public RangeDescriptor Location => storage.MetaRange;

    public Task<bool> Admission => storage.Admission;

    public void RememberLocation(CatalogSnapshot view)
    {
        if (view.FindRange(RangeId.Meta) is { } range)
            storage.RememberMetaRange(range, view.Version, view.Catalog.DatabaseId);
    }

    public void Save(Timestamp version, IEnumerable<ScanItem> rows)
    {
        lock (_gate)
        {
            // A slow refresh can come after a later one, on which the node has already acted.
            if (
                _saved is var (known, at)
                && (known > version || (known == version && time.GetElapsedTime(at) < Renewal))
            )
                return;
            var content = new Content(
                Format,
                time.GetUtcNow(),
                [.. rows.Select(row => new Row(Encoding.UTF8.GetString(row.Key.Span), row.Version.Value, row.Value))]
            );
            Write(version, JsonSerializer.SerializeToUtf8Bytes(content, CatalogFileJson.Default.Content));
        }
    }

    /// <summary>Offers a view the bytes of such a file, this node's or another one's.</summary>
    public void Offer(byte[]? copy, CatalogCache view)
    {
        if (TryParse(copy) is var (snapshot, age))
            view.Adopt(snapshot, age, () => Save(snapshot.Version, copy!));
    }

    /// <summary>Keeps the copy of another node, unless this one has saved a newer one.</summary>
    private void Save(Timestamp version, byte[] copy)
    {
        lock (_gate)
        {
            if (_saved is not var (known, _) || known < version)
                Write(version, copy);
        }
    }

    /// <returns>The bytes of the file; null if there are none.</returns>
    public byte[]? TryRead()
    {
        lock (_gate)
        {
            try
            {
                return storage.Files.FileExists(_path) ? DurableFile.ReadAll(storage.Files, _path) : null;
            }
            catch (Exception exception) when (exception is IOException or WalCorruptionException)
            {
                Complain(exception);
                return null;
            }
        }
    }

    /// <returns>Null if the bytes are no copy of this node's database.</returns>
    public (CatalogSnapshot Snapshot, TimeSpan Age)? TryParse(byte[]? copy)
    {
        try
        {
            if (
                copy is null
                || JsonSerializer.Deserialize(copy, CatalogFileJson.Default.Content) is not { Format: Format } content
            )
                return null;
            var snapshot = CatalogSnapshot.FromRows(content.Rows.Select(row => row.ToItem()));
            return snapshot.Catalog.DatabaseId == storage.Identity.DatabaseId
                ? (snapshot, (time.GetUtcNow() - content.ConfirmedAt).Duration())
                : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidDataException)
        {
            lock (_gate)
                Complain(exception);
            return null;
        }
    }

    /// <summary>
    /// If that fails, the old file goes: a restart must not take the node back behind what it has acted on.
    /// </summary>
    private void Write(Timestamp version, byte[] content)
    {
        try
        {
            DurableFile.Replace(storage.Files, _path, content);
            (_saved, _hasFailed) = ((version, time.GetTimestamp()), false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            Complain(exception);
            if (_saved?.Version != version)
                Delete();
        }
    }

    private void Delete()
    {
        try
        {
            if (storage.Files.FileExists(_path))
                storage.Files.Delete(_path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            Complain(exception);
        }
    }

    private void Complain(Exception exception)
    {
        if (!_hasFailed)
            Unusable(logger, exception.Message);
        _hasFailed = true;
    }

    [LoggerMessage(
        2510,
        LogLevel.Warning,
        "catalog.json cannot be used, so this node cannot start while its region is cut off: {Reason} (check the disk)"
    )]
    private static partial void Unusable(ILogger logger, string reason);

    internal sealed record Content(int Format, DateTimeOffset ConfirmedAt, Row[] Rows);

    internal sealed record Row(string Key, ulong Version, ReadOnlyMemory<byte> Value)
    {
        public ScanItem ToItem() => new(MetaRows.Bytes(Key), new Timestamp(Version), MetaRows.ContentType, Value);
    }

    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true
    )]
    [JsonSerializable(typeof(Content))]
    internal sealed partial class CatalogFileJson : JsonSerializerContext;
}
