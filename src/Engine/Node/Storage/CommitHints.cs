using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Storage;

/// <summary>
/// <c>commits.json</c>: a <see cref="CommitHint"/> for each replica whose leader may be in another region. The node
/// does without the file if it is missing or damaged: then these replicas serve no reads before they hear a leader. Any
/// thread may read; one loop writes.
/// </summary>
internal sealed class CommitHints(IWalFileSystem files, string directory)
{
    private const string FileName = "commits.json";

    private readonly Lazy<ImmutableDictionary<Guid, CommitHint>> _loaded = new(() =>
        Load(files, Path.Combine(directory, FileName))
    );
    private readonly Action<byte[]> _write = content =>
        DurableFile.Replace(files, Path.Combine(directory, FileName), content);
    private volatile ImmutableDictionary<Guid, CommitHint>? _saved;

    internal sealed record Entry(Guid Replica, ulong Lsn, ulong Epoch, ulong Closed);

    /// <summary>The content of the file. The checksum is the XXH3 hash of the entries as JSON.</summary>
    internal sealed record Content(Entry[] Replicas, ulong Checksum);

    private ImmutableDictionary<Guid, CommitHint> All => _saved ?? _loaded.Value;

    public CommitHint? Find(Guid replica) => All.TryGetValue(replica, out var hint) ? hint : null;

    /// <summary>Replaces all hints. Writes nothing if none has changed.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Save(ImmutableDictionary<Guid, CommitHint> hints)
    {
        if (hints.Count == All.Count && hints.All(All.Contains))
            return;
        Entry[] entries =
        [
            .. hints.Select(hint => new Entry(
                hint.Key,
                hint.Value.Lsn.Value,
                hint.Value.Epoch.Value,
                hint.Value.Closed.Value
            )),
        ];
        _write(
            JsonSerializer.SerializeToUtf8Bytes(
                new Content(entries, ChecksumOf(entries)),
                CommitHintsJson.Default.Content
            )
        );
        _saved = hints;
    }

    private static ulong ChecksumOf(Entry[] entries) =>
        XxHash3.HashToUInt64(JsonSerializer.SerializeToUtf8Bytes(entries, CommitHintsJson.Default.EntryArray));

    private static ImmutableDictionary<Guid, CommitHint> Load(IWalFileSystem files, string path)
    {
        try
        {
            return
                files.FileExists(path)
                && JsonSerializer.Deserialize(DurableFile.ReadAll(files, path), CommitHintsJson.Default.Content)
                    is { Replicas: { } entries } content
                && content.Checksum == ChecksumOf(entries)
                ? entries.ToImmutableDictionary(
                    entry => entry.Replica,
                    entry => new CommitHint(new Lsn(entry.Lsn), new Epoch(entry.Epoch), new Timestamp(entry.Closed))
                )
                : [];
        }
        catch (Exception exception) when (exception is JsonException or IOException or WalCorruptionException)
        {
            return [];
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(CommitHints.Content))]
internal sealed partial class CommitHintsJson : JsonSerializerContext;
