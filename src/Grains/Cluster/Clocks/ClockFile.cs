using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;

namespace GrainDb.Grains.Clocks;

/// <summary>
/// <c>clock.json</c>: how far this node's timestamps had advanced a few seconds ago. Logs contain only the timestamps
/// of writes; this file also covers those of reads and change feeds. If the wall clock is set back while the node is
/// down, the node still draws no timestamp below those that it has given out.
/// </summary>
/// <param name="Agreed">The time on which the nodes agreed when the file was written.</param>
/// <param name="Timestamps">
/// The time that this node's timestamps followed then. Never earlier than <c>Agreed</c>.
/// </param>
internal sealed record ClockFile(DateTimeOffset Agreed, DateTimeOffset Timestamps)
{
    /// <summary>How often the file is written.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How far timestamps may have advanced since the file was written. A busy machine may write it late.
    /// </summary>
    private static readonly TimeSpan Margin = Interval * 2;

    private const string FileName = "clock.json";

    /// <summary>
    /// An upper bound for all timestamps that the node gave out before it stopped, if the nodes now agree on
    /// <paramref name="agreed"/>.
    /// </summary>
    public DateTimeOffset UpperBoundAt(DateTimeOffset agreed) =>
        Timestamps + (agreed >= Agreed && agreed - Agreed < Margin ? agreed - Agreed : Margin);

    /// <returns>
    /// Null if the file is missing, as at the first start or after an upgrade, or damaged. Then only the timestamps
    /// in the logs count.
    /// </returns>
    /// <exception cref="IOException">The file cannot be read now. It must not be overwritten.</exception>
    public static ClockFile? TryLoad(IWalFileSystem files, string directory)
    {
        var path = Path.Combine(directory, FileName);
        try
        {
            return files.IsMissing(path)
                ? null
                : JsonSerializer.Deserialize(DurableFile.ReadAll(files, path), ClockFileJson.Default.ClockFile);
        }
        catch (Exception exception) when (exception is JsonException or WalCorruptionException)
        {
            return null;
        }
    }

    /// <exception cref="IOException">The file cannot be written now.</exception>
    public void Save(IWalFileSystem files, string directory) =>
        DurableFile.Replace(
            files,
            Path.Combine(directory, FileName),
            JsonSerializer.SerializeToUtf8Bytes(this, ClockFileJson.Default.ClockFile)
        );
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(ClockFile))]
internal sealed partial class ClockFileJson : JsonSerializerContext;
