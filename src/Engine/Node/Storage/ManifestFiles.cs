using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Wal;
using static GrainDb.Engine.Storage.ReplicaManifest;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Stores a <see cref="ReplicaManifest"/>: its ranges in a <see cref="LineLog{T}"/>, and the rest in
/// <c>manifest.json</c>, which commits that log. A damaged log is refused whole, because a lost
/// <see cref="Entry.IsOpened"/> would let an empty replica vote.
/// Until the format is raised, <c>manifest.json</c> itself has all ranges, as 0.7.0 expects. Not thread-safe.
/// </summary>
internal sealed class ManifestFiles
{
    public const string FileName = "manifest.json";

    private const string Remedy = "Put both files of the manifest back, or start the node with an empty directory";

    /// <summary>Has no eventual replicas.</summary>
    private const int OldestFormat = 2;

    private readonly IWalFileSystem _files;
    private readonly string _directory;
    private readonly LineLog<RangeLine> _log;
    private Head _head;

    private ManifestFiles(IWalFileSystem files, string directory, Head head)
    {
        _files = files;
        _directory = directory;
        _log = new(files, directory, "manifest", ManifestJson.Default.RangeLine);
        _head = head;
    }

    /// <summary>The content of <c>manifest.json</c>. It has either a log, or the ranges.</summary>
    internal sealed record Head(int Format, Guid? MetaOfferedTo)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableSortedDictionary<long, Entry>? Replicas { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableSortedDictionary<long, ImmutableArray<Guid>>? Removed { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public CommittedLog? Log { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool HasJournal { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public Guid? HintLog { get; init; }
    }

    /// <summary>A line of the log.</summary>
    internal sealed record RangeLine(long Range)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public Entry? Replica { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableArray<Guid>? Removed { get; init; }
    }

    /// <summary>Whether the last write has failed so that the disk may have its result.</summary>
    public bool IsInDoubt { get; private set; }

    private string HeadPath => Path.Combine(_directory, FileName);

    /// <summary>Reads only <c>manifest.json</c>, so it is safe while a node changes its manifest.</summary>
    /// <exception cref="NodeStartException">A later release has used the directory.</exception>
    /// <exception cref="WalCorruptionException">The file is damaged.</exception>
    /// <returns>Null if there is no such file.</returns>
    public static Head? ReadHead(IWalFileSystem files, string directory)
    {
        var path = Path.Combine(directory, FileName);
        if (!files.FileExists(path))
            return null;
        try
        {
            // The format comes first, because a later one may have other members.
            using var json = JsonDocument.Parse(DurableFile.ReadAll(files, path));
            if (FormatOf(json.RootElement) is var format and > Format)
                throw new NodeStartException(
                    $"a later release has used {directory}: its manifest has format {format}, and this release reads "
                        + $"up to {Format}. Start the later release again"
                );
            var head = json.Deserialize(ManifestJson.Default.Head);
            if (head is not { Format: >= OldestFormat and <= Format })
                throw new WalCorruptionException(
                    path,
                    0,
                    $"unknown format {head?.Format}; this version reads formats {OldestFormat} to {Format}"
                );
            if (head is { Log: null } and ({ Replicas: null } or { Removed: null }))
                throw new WalCorruptionException(path, 0, "it has neither the replicas nor a log of them");
            return head;
        }
        catch (JsonException exception)
        {
            throw new WalCorruptionException(path, exception.BytePositionInLine ?? 0, exception.Message);
        }
    }

    /// <summary>Reads the rest of a manifest.</summary>
    /// <exception cref="WalCorruptionException">Its log is damaged or missing.</exception>
    public static ManifestFiles Open(IWalFileSystem files, string directory, Head head, out Content content)
    {
        var opened = new ManifestFiles(files, directory, head);
        var replicas = (head.Replicas ?? ImmutableSortedDictionary<long, Entry>.Empty).ToBuilder();
        var removed = (head.Removed ?? ImmutableSortedDictionary<long, ImmutableArray<Guid>>.Empty).ToBuilder();
        foreach (var line in head.Log is { } log ? opened._log.Read(log, Remedy) : [])
        {
            replicas.Remove(line.Range);
            removed.Remove(line.Range);
            if (line.Replica is { } replica)
                replicas.Add(line.Range, replica);
            if (line.Removed is { } ids)
                removed.Add(line.Range, ids);
        }

        content = new(head.Format, replicas.ToImmutable(), removed.ToImmutable(), head.MetaOfferedTo)
        {
            HasJournal = head.HasJournal,
            HintLog = head.HintLog,
        };
        return opened;
    }

    /// <summary>Stores a manifest durably. After a failure or a crash the disk has it, or the one before.</summary>
    /// <param name="content">The whole manifest.</param>
    /// <param name="changed">The ranges in which it differs from the last one that was stored.</param>
    public void Write(Content content, IReadOnlyCollection<long> changed)
    {
        var log = _head.Log;
        if (changed.Count > 0 && (log is not null || content.Format == Format))
            log = WriteLog(content, changed);
        var before = _head.Log;
        Commit(
            new(content.Format, content.MetaOfferedTo)
            {
                Replicas = log is null ? content.Replicas : null,
                Removed = log is null ? content.Removed : null,
                Log = log,
                HasJournal = content.HasJournal,
                HintLog = content.HintLog,
            }
        );
        _log.DeleteReplaced(before, log);
    }

    /// <summary>Raises the format without needing space.</summary>
    /// <returns>False if the file does not allow that.</returns>
    public bool TryRaiseInPlace()
    {
        // Every release begins the file with this text, and one byte cannot tear.
        var start = "{\"format\":"u8;
        if (!DurableFile.ReadAll(_files, HeadPath).AsSpan().StartsWith(start))
            return false;
        using var file = _files.Open(HeadPath);
        file.Write(start.Length, [(byte)('0' + Format)]);
        file.Sync();
        _head = _head with { Format = Format };
        return true;
    }

    private static int FormatOf(JsonElement content) =>
        content.ValueKind == JsonValueKind.Object
        && content.TryGetProperty("format", out var member)
        && member.ValueKind == JsonValueKind.Number
        && member.TryGetInt32(out var format)
            ? format
            : 0;

    private CommittedLog WriteLog(Content content, IReadOnlyCollection<long> changed)
    {
        // The manifest.json of the failed write may name the bytes that are about to be overwritten.
        if (IsInDoubt)
            Commit(_head);
        var all = content.Replicas.Keys.Union(content.Removed.Keys).Select(LineOf);
        var count = Math.Max(content.Replicas.Count, content.Removed.Count);
        return _head.Log is { } log
            ? _log.Append(log, [.. changed.Select(LineOf)], count, all)
            : _log.Begin(committed: null, all);

        RangeLine LineOf(long range) =>
            new(range)
            {
                Replica = content.Replicas.GetValueOrDefault(range),
                Removed = content.Removed.TryGetValue(range, out var removed) ? removed : null,
            };
    }

    private void Commit(Head head)
    {
        IsInDoubt = true;
        DurableFile.Replace(_files, HeadPath, JsonSerializer.SerializeToUtf8Bytes(head, ManifestJson.Default.Head));
        _head = head;
        IsInDoubt = false;
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    IgnoreReadOnlyProperties = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(ManifestFiles.Head))]
[JsonSerializable(typeof(ManifestFiles.RangeLine))]
internal sealed partial class ManifestJson : JsonSerializerContext;
