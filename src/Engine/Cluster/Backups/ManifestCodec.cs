using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Backups;

/// <summary>
/// A manifest as JSON. It has records of its own, because the serializer would load Orleans for the attributes of those
/// that travel between nodes.
/// </summary>
internal static partial class ManifestCodec
{
    public static byte[] Encode(BackupManifest manifest) =>
        JsonSerializer.SerializeToUtf8Bytes(
            new Manifest(
                manifest.Id,
                manifest.Database,
                manifest.Timestamp.ToString(),
                manifest.NextRangeId,
                manifest.Since,
                [.. manifest.Parts.Select(Encode)]
            )
            {
                LeftOut = NullIfEmpty(manifest.LeftOut),
                Follows = NullIfZero(manifest.Follows),
                RestoredFrom = NullIfEmpty([
                    .. manifest.RestoredFrom.Select(origin => new Origin(origin.Database, origin.At.ToString())),
                ]),
            },
            Json.Default.Manifest
        );

    /// <returns>Null if the bytes are no manifest.</returns>
    public static BackupManifest? Decode(byte[] json)
    {
        try
        {
            return
                JsonSerializer.Deserialize(json, Json.Default.Manifest) is { } manifest
                && manifest.Parts.All(part => part is not null)
                ? new BackupManifest(
                    manifest.Id,
                    manifest.Database,
                    Parse(manifest.Timestamp),
                    manifest.NextRangeId,
                    manifest.Since,
                    [.. manifest.Parts.Select(Decode)]
                )
                {
                    LeftOut = WithoutNull(manifest.LeftOut ?? []),
                    Follows = ParseOrZero(manifest.Follows),
                    RestoredFrom =
                    [
                        .. WithoutNull(manifest.RestoredFrom ?? [])
                            .Select(origin => new BackupOrigin(origin.Database, Parse(origin.At))),
                    ],
                }
                : null;
        }
        catch (Exception exception) when (exception is JsonException or GrainDbException)
        {
            return null;
        }
    }

    private static Part Encode(BackupPart part) =>
        new(
            Encode(part.Keyspace),
            part.Incarnation,
            part.Starts,
            part.IsIncremental,
            part.HistoryFrom.ToString(),
            part.Blocks
        )
        {
            Digest = part.Digest,
            DeletedAt = NullIfZero(part.DeletedAt),
            GivenUpAt = NullIfZero(part.GivenUpAt),
            ReadAt = NullIfZero(part.ReadAt),
            Lost = NullIfEmpty([
                .. part.Lost.Select(lost => new Interval(lost.After.ToString(), lost.UpTo.ToString())),
            ]),
        };

    private static BackupPart Decode(Part part) =>
        new(
            Decode(part.Keyspace),
            part.Incarnation,
            part.Starts,
            part.IsIncremental,
            Parse(part.HistoryFrom),
            part.Blocks
        )
        {
            Digest = part.Digest,
            DeletedAt = ParseOrZero(part.DeletedAt),
            GivenUpAt = ParseOrZero(part.GivenUpAt),
            ReadAt = ParseOrZero(part.ReadAt),
            Lost =
            [
                .. WithoutNull(part.Lost ?? []).Select(lost => new LostInterval(Parse(lost.After), Parse(lost.UpTo))),
            ],
        };

    private static Keyspace Encode(KeyspaceDescriptor keyspace) =>
        new(
            keyspace.Name,
            keyspace.Family,
            keyspace.Partitioning,
            keyspace.Partitions,
            keyspace.SplitKeys,
            keyspace.ReplicationFactor,
            keyspace.HasDefaultReplicationFactor,
            keyspace.Retention,
            keyspace.Conflict,
            keyspace.Sloppy,
            keyspace.DefaultIsolation,
            keyspace.CreatedAt.ToString(),
            keyspace.RestoredTo.ToString()
        )
        {
            FirstSplitKeysDigest = keyspace.FirstSplitKeysDigest,
            Backups = keyspace.Backups,
            Regions = keyspace.Regions is { } regions ? Encode(regions) : null,
            Indexes = keyspace
                .Indexes?.Select(index => new SavedIndex(index.Name, index.Prefix, index.Suffix, index.Fields))
                .ToList(),
            UniqueRules = keyspace.UniqueRules?.Select(Encode).ToList(),
        };

    private static SavedRule Encode(UniqueRegistration rule) =>
        new(
            rule.Name,
            rule.Prefix,
            rule.Suffix,
            rule.IsEnforced,
            rule.IsInherited,
            rule.IsSuspended,
            rule.VerifiedAt.ToString()
        );

    private static Regions Encode(KeyspaceRegions regions) =>
        new(
            regions.Home,
            regions.Survive,
            regions.Readers,
            [.. regions.Rules.Select(rule => new Rule(rule.Prefix, rule.Home, rule.Survive, rule.Readers))],
            regions.Copies,
            regions.IsPinned
        );

    private static KeyspaceDescriptor Decode(Keyspace keyspace) =>
        new()
        {
            Name = keyspace.Name,
            Family = keyspace.Family,
            Partitioning = keyspace.Partitioning,
            Partitions = keyspace.Partitions,
            SplitKeys = keyspace.SplitKeys,
            FirstSplitKeysDigest = keyspace.FirstSplitKeysDigest,
            ReplicationFactor = keyspace.ReplicationFactor,
            HasDefaultReplicationFactor = keyspace.HasDefaultReplicationFactor,
            Retention = keyspace.Retention,
            Conflict = keyspace.Conflict,
            Sloppy = keyspace.Sloppy,
            DefaultIsolation = keyspace.DefaultIsolation,
            CreatedAt = Parse(keyspace.CreatedAt),
            RestoredTo = Parse(keyspace.RestoredTo),
            Backups = keyspace.Backups,
            Regions = keyspace.Regions is { } regions ? Decode(regions) : null,
            Indexes = NullIfEmpty([
                .. WithoutNull(keyspace.Indexes ?? [])
                    .DistinctBy(index => index.Name, StringComparer.Ordinal)
                    .Select(Decode),
            ]),
            UniqueRules = NullIfEmpty([
                .. WithoutNull(keyspace.UniqueRules ?? [])
                    .DistinctBy(rule => rule.Name, StringComparer.Ordinal)
                    .Select(Decode),
            ]),
        };

    private static UniqueRegistration Decode(SavedRule rule) =>
        new(rule.Name, rule.Prefix, rule.Suffix)
        {
            IsEnforced = rule.IsEnforced,
            IsInherited = rule.IsInherited,
            IsSuspended = rule.IsSuspended,
            VerifiedAt = Parse(rule.VerifiedAt),
        };

    /// <summary>Wrong fields must not reach the catalog, where every node reads them.</summary>
    private static IndexDefinition Decode(SavedIndex index) =>
        new(index.Name, index.Prefix, index.Suffix, IndexLayout.Format(QueryParser.ReadFields(index.Fields)));

    private static KeyspaceRegions Decode(Regions regions) =>
        new()
        {
            Home = regions.Home,
            Survive = regions.Survive,
            Readers = WithoutNull(regions.Readers),
            Rules =
            [
                .. WithoutNull(regions.Rules)
                    .Select(rule => new HomeRule(rule.Prefix, rule.Home)
                    {
                        Survive = rule.Survive,
                        Readers = WithoutNull(rule.Readers),
                    }),
            ],
            Copies = WithoutNull(regions.Copies),
            IsPinned = regions.IsPinned,
        };

    private static IReadOnlyList<T>? NullIfEmpty<T>(IReadOnlyList<T> items) => items.Count > 0 ? items : null;

    private static IReadOnlyList<T> WithoutNull<T>(IReadOnlyList<T> items) =>
        items.All(item => item is not null) ? items : throw new JsonException("null in a list");

    private static string? NullIfZero(Timestamp timestamp) => timestamp.IsZero ? null : timestamp.ToString();

    private static Timestamp ParseOrZero(string? text) => text is null ? Timestamp.Zero : Parse(text);

    private static Timestamp Parse(string text) =>
        Timestamp.TryParse(text, out var timestamp)
        && timestamp.Milliseconds <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? timestamp
            : throw new JsonException("invalid timestamp");

    private sealed record Manifest(
        Guid Id,
        Guid Database,
        string Timestamp,
        long NextRangeId,
        BackupLink? Since,
        Part[] Parts
    )
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public IReadOnlyList<string>? LeftOut { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public IReadOnlyList<Origin>? RestoredFrom { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Follows { get; init; }
    }

    private sealed record Origin(Guid Database, string At);

    private sealed record Part(
        Keyspace Keyspace,
        long Incarnation,
        IReadOnlyList<byte[]> Starts,
        bool IsIncremental,
        string HistoryFrom,
        BackupExtent Blocks
    )
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public IReadOnlyList<Interval>? Lost { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Digest { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? DeletedAt { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? GivenUpAt { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? ReadAt { get; init; }
    }

    private sealed record Interval(string After, string UpTo);

    private sealed record Keyspace(
        string Name,
        KeyspaceFamily Family,
        KeyspacePartitioning Partitioning,
        int Partitions,
        IReadOnlyList<byte[]> SplitKeys,
        int ReplicationFactor,
        bool HasDefaultReplicationFactor,
        TimeSpan Retention,
        ConflictPolicy Conflict,
        bool Sloppy,
        IsolationLevel DefaultIsolation,
        string CreatedAt,
        string RestoredTo
    )
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public Regions? Regions { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public IReadOnlyList<SavedIndex>? Indexes { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public IReadOnlyList<SavedRule>? UniqueRules { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? FirstSplitKeysDigest { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public KeyspaceBackups? Backups { get; init; }
    }

    private sealed record SavedIndex(string Name, byte[] Prefix, byte[] Suffix, string Fields);

    private sealed record SavedRule(
        string Name,
        byte[] Prefix,
        byte[] Suffix,
        bool IsEnforced,
        bool IsInherited,
        bool IsSuspended,
        string VerifiedAt
    );

    private sealed record Regions(
        string? Home,
        Survival Survive,
        IReadOnlyList<string> Readers,
        IReadOnlyList<Rule> Rules,
        IReadOnlyList<string> Copies,
        bool IsPinned
    );

    private sealed record Rule(string Prefix, string Home, Survival Survive, IReadOnlyList<string> Readers);

    [JsonSourceGenerationOptions(
        GenerationMode = JsonSourceGenerationMode.Metadata,
        PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
        UseStringEnumConverter = true,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true
    )]
    [JsonSerializable(typeof(Manifest))]
    private sealed partial class Json : JsonSerializerContext;
}
