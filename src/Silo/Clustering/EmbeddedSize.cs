using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Clustering;

/// <summary>How many nodes the embedded cluster of a data directory has: <c>embedded.json</c>.</summary>
/// <param name="Nodes">Its nodes are <c>node1</c> to <c>nodeN</c>.</param>
internal sealed record EmbeddedSize(int Nodes)
{
    /// <summary>
    /// Ranges of the system have three replicas as soon as there are three nodes, and then need as many.
    /// </summary>
    private const int LeastAfterThree = 3;

    /// <summary>
    /// How many nodes somebody wants, while those that are too many give their ranges away; null when there are as many
    /// as wanted.
    /// </summary>
    public int? Wanted { get; init; }

    /// <summary>
    /// How many nodes there were when the database was created; null if the number never changed. The list of bootstrap
    /// nodes must stay the same for ever.
    /// </summary>
    public int? AtCreation { get; init; }

    /// <summary>
    /// The first node that was to leave and is wanted again; null when all that are wanted have been told to stay.
    /// </summary>
    public int? WantedAgainFrom { get; init; }

    /// <summary>
    /// Nodes that the cluster has removed, and whose directories are still to be deleted; null when there are none.
    /// </summary>
    public IReadOnlyList<string>? Removed { get; init; }

    /// <summary>
    /// The size with which the cluster starts. A smaller one than before begins with all nodes: those that are too many
    /// first give their ranges away. Deletes what nodes left behind that were removed, so that a later node of the same
    /// name begins anew.
    /// </summary>
    /// <exception cref="StartRefusedException">The cluster cannot have so few nodes.</exception>
    public static EmbeddedSize Prepare(EmbeddedOptions options)
    {
        if (DeleteRemoved(options.DataDirectory) is not { } known)
            return Save(options.DataDirectory, new EmbeddedSize(options.Nodes));
        if (!options.IsSized)
            return known;
        var least = Math.Min(LeastAfterThree, known.Nodes);
        if (options.Nodes < least)
            throw new StartRefusedException(
                $"{Settings.Nodes.Option} {options.Nodes}: {options.DataDirectory} holds an embedded "
                    + $"cluster of {known.Nodes} nodes, and its ranges need {least}"
            );
        var atCreation = known.AtCreation ?? known.Nodes;
        var again = known is { Wanted: { } wanted, WantedAgainFrom: { } pending }
            ? Math.Min(wanted + 1, pending)
            : known.WantedAgainFrom ?? known.Wanted + 1;
        return options.Nodes < known.Nodes ? Save(options.DataDirectory, known with { Wanted = options.Nodes })
            : options.Nodes > known.Nodes
                ? Save(
                    options.DataDirectory,
                    known with
                    {
                        Nodes = options.Nodes,
                        Wanted = null,
                        WantedAgainFrom = again,
                        AtCreation = atCreation,
                    }
                )
            : known.Wanted is null ? known
            : Save(options.DataDirectory, known with { Wanted = null, WantedAgainFrom = again });
    }

    /// <summary>All nodes that are wanted again take ranges.</summary>
    public static void KeepAll(string directory)
    {
        if (Load(directory) is { } known)
            Save(directory, known with { WantedAgainFrom = null });
    }

    /// <summary>
    /// The cluster has removed nodes: nothing in their directories is of use any more. Whoever starts next deletes
    /// them, even if this process is killed now.
    /// </summary>
    public static void NoteRemoved(string directory, IReadOnlyList<string> names)
    {
        if (Load(directory) is { } known)
            Save(directory, known with { Removed = [.. (known.Removed ?? []).Union(names, StringComparer.Ordinal)] });
    }

    /// <summary>Deletes the directories of removed nodes. Those that were too many are then gone for good.</summary>
    /// <returns>The size afterwards; null where there is no cluster yet.</returns>
    public static EmbeddedSize? DeleteRemoved(string directory)
    {
        if (Load(directory) is not { Removed: { } removed } known)
            return Load(directory);
        var numbers = Enumerable
            .Range(1, known.Nodes)
            .Where(number => removed.Contains($"node{number}", StringComparer.Ordinal))
            .ToList();
        foreach (
            var path in numbers.Select(number => Path.Combine(directory, $"node{number}")).Where(PathStatus.IsDirectory)
        )
            FilesInUse.Repeat(() => Directory.Delete(path, recursive: true));
        var nodes = known.Nodes - numbers.Count(number => number > known.Wanted);
        return Save(
            directory,
            known with
            {
                Nodes = nodes,
                Wanted = known.Wanted < nodes ? known.Wanted : null,
                AtCreation = known.AtCreation ?? known.Nodes,
                Removed = null,
            }
        );
    }

    /// <summary>The nodes whose directories the next <see cref="Prepare"/> deletes.</summary>
    internal static IReadOnlyList<string> FindRemoved(string directory) => Load(directory)?.Removed ?? [];

    internal static bool Exists(string directory) => PathStatus.IsFile(PathIn(directory));

    private static EmbeddedSize? Load(string directory)
    {
        var path = PathIn(directory);
        if (new NativeFileSystem().IsMissing(path))
            return null;
        try
        {
            return
                JsonSerializer.Deserialize(File.ReadAllBytes(path), EmbeddedSizeJson.Default.EmbeddedSize)
                    is { Nodes: > 0 } known
                ? known
                : throw new JsonException("there is no number of nodes");
        }
        catch (JsonException exception)
        {
            throw new StartRefusedException(
                $"{Settings.Data.Option} {directory}: {path} is damaged; "
                    + "it must hold {\"nodes\":N} with the number of nodes",
                exception
            );
        }
    }

    private static EmbeddedSize Save(string directory, EmbeddedSize size)
    {
        DurableFile.Replace(
            new NativeFileSystem(),
            PathIn(directory),
            JsonSerializer.SerializeToUtf8Bytes(size, EmbeddedSizeJson.Default.EmbeddedSize)
        );
        return size;
    }

    private static string PathIn(string directory) => Path.Combine(directory, "embedded.json");
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
)]
[JsonSerializable(typeof(EmbeddedSize))]
internal sealed partial class EmbeddedSizeJson : JsonSerializerContext;
