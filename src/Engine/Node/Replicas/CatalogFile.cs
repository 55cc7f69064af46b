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
/// cut off goes on with them. It is only a copy, so a node without a readable one waits for the catalog. The
/// rows are in a <see cref="LineLog{T}"/>, which the file commits. Nodes pass a copy on as one <see cref="Content"/>.
/// </summary>
internal sealed partial class CatalogFile(
    INodeSettings node,
    NodeStorage storage,
    TimeProvider time,
    ILogger<CatalogFile> logger
) : ICatalogStore
{
    /// <summary>Of a copy that has its rows in it. Up to 0.7.0 the file was such a copy.</summary>
    private const int Format = 1;

    private const int FormatWithLog = 2;

    /// <summary>
    /// Rows that have not changed are written again this often, because the age of the copy decides whether its API
    /// keys still count.
    /// </summary>
    private static readonly TimeSpan Renewal = TimeSpan.FromMinutes(5);

    private readonly string _path = Path.Combine(node.DataDirectory, "catalog.json");
    private readonly Lock _gate = new();
    private readonly LineLog<Row> _log = new(storage.Files, node.DataDirectory, "catalog", CatalogFileJson.Default.Row);
    private (Timestamp Version, long At)? _saved;

    // The log and the versions of its rows; null until this process has written one, and after a failure.
    private (CommittedLog Log, Dictionary<string, ulong> Versions)? _written;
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
            Write(version, content);
        }
    }

    /// <summary>Offers a view a copy, this node's or another one's.</summary>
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
                Write(version, JsonSerializer.Deserialize(copy, CatalogFileJson.Default.Content)!);
        }
    }

    /// <returns>The copy as JSON; null if there is none.</returns>
    public byte[]? TryRead()
    {
        lock (_gate)
        {
            try
            {
                if (!storage.Files.FileExists(_path))
                    return null;
                var bytes = DurableFile.ReadAll(storage.Files, _path);
                return
                    JsonSerializer.Deserialize(bytes, CatalogFileJson.Default.Head)
                        is { Format: FormatWithLog, Log: { } log } head
                    ? JsonSerializer.SerializeToUtf8Bytes(
                        new Content(Format, head.ConfirmedAt, ReadRows(log)),
                        CatalogFileJson.Default.Content
                    )
                    : bytes;
            }
            catch (Exception exception) when (exception is IOException or WalCorruptionException or JsonException)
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
    private void Write(Timestamp version, Content content)
    {
        try
        {
            Store(content);
            (_saved, _hasFailed) = ((version, time.GetTimestamp()), false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            Complain(exception);
            if (_saved?.Version != version)
                Delete();
        }
    }

    private void Store(Content content)
    {
        var written = _written;
        _written = null;
        var before = written?.Log ?? FindStoredLog();
        var versions = content.Rows.ToDictionary(row => row.Key, row => row.Version, StringComparer.Ordinal);
        var log = written is var (known, old)
            ? _log.Append(known, ChangesSince(old), versions.Count, content.Rows)
            : _log.Begin(before, content.Rows);
        var head = new Head(FormatWithLog, content.ConfirmedAt) { Log = log };
        DurableFile.Replace(
            storage.Files,
            _path,
            JsonSerializer.SerializeToUtf8Bytes(head, CatalogFileJson.Default.Head)
        );
        _written = (log, versions);
        _log.DeleteReplaced(before, log);

        Row[] ChangesSince(Dictionary<string, ulong> earlier) =>
            [
                .. content.Rows.Where(row => earlier.GetValueOrDefault(row.Key) != row.Version),
                .. earlier.Keys.Where(key => !versions.ContainsKey(key)).Select(key => new Row(key, 0, default)),
            ];
    }

    private CommittedLog? FindStoredLog()
    {
        try
        {
            return storage.Files.FileExists(_path)
                ? JsonSerializer
                    .Deserialize(DurableFile.ReadAll(storage.Files, _path), CatalogFileJson.Default.Head)
                    ?.Log
                : null;
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException or JsonException)
        {
            return null; // the new copy replaces what cannot be read
        }
    }

    private Row[] ReadRows(CommittedLog log)
    {
        SortedDictionary<string, Row> rows = new(StringComparer.Ordinal);
        foreach (var row in _log.Read(log, "The node writes a new copy when it reaches the catalog"))
            rows[row.Key] = row;
        return [.. rows.Values.Where(row => row.Version != 0)];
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

    /// <summary>The content of <c>catalog.json</c>.</summary>
    internal sealed record Head(int Format, DateTimeOffset ConfirmedAt)
    {
        public CommittedLog? Log { get; init; }
    }

    /// <summary>In the log, a row with the version zero is deleted.</summary>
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
    [JsonSerializable(typeof(Head))]
    internal sealed partial class CatalogFileJson : JsonSerializerContext;
}
