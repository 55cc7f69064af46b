using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>The part of a <see cref="LineLog{T}"/> that counts.</summary>
/// <param name="Number">0 or 1. A new log takes the other number.</param>
/// <param name="Checksum">CRC-32C of the bytes.</param>
internal sealed record CommittedLog(int Number, int Lines, int Bytes, uint Checksum);

/// <summary>
/// Keeps the rows of a table as lines of JSON, so that a change costs the same however many rows there are. A line
/// replaces all earlier lines of its row.
/// <para>
/// What holds: a change counts only once the owner has stored its <see cref="CommittedLog"/> in a
/// <see cref="DurableFile"/>. So what lies beyond that length is a crash's leftover, and any fault before it is damage.
/// No end of a log is ever dropped as torn.
/// </para>
/// </summary>
/// <param name="name">The files are <c>NAME-0.jsonl</c> and <c>NAME-1.jsonl</c>.</param>
internal sealed class LineLog<T>(IWalFileSystem files, string directory, string name, JsonTypeInfo<T> json)
{
    private const int MaxLinesPerRow = 4;

    /// <summary>Durably appends changed rows, or begins a new log if most lines would be outdated.</summary>
    /// <param name="log">What is committed. The disk must not name a longer part.</param>
    /// <param name="changes">The rows that have changed.</param>
    /// <param name="count">About how many rows there are now.</param>
    /// <param name="all">All rows now.</param>
    public CommittedLog Append(CommittedLog log, IReadOnlyCollection<T> changes, int count, IEnumerable<T> all)
    {
        if (changes.Count == 0)
            return log;
        if (log.Lines + changes.Count > MaxLinesPerRow * count)
            return Begin(log, all);
        using var file = files.Open(PathOf(log.Number));
        return Write(file, log, changes);
    }

    /// <summary>Durably writes a new log beside the committed one, if there is one.</summary>
    public CommittedLog Begin(CommittedLog? committed, IEnumerable<T> all)
    {
        // A killed process may have left its commit only in the cache, and the durable one may name this file.
        files.SyncDirectory(directory);
        var log = new CommittedLog(OtherThan(committed), Lines: 0, Bytes: 0, Crc32C.Compute([]));
        using (var file = files.Create(PathOf(log.Number)))
            log = Write(file, log, all);
        files.SyncDirectory(directory);
        return log;
    }

    /// <summary>Call it after a commit. It deletes the log that a new one has replaced.</summary>
    public void DeleteReplaced(CommittedLog? before, CommittedLog? committed)
    {
        try
        {
            if (before is not null && before.Number != committed?.Number)
                files.TryDelete(PathOf(before.Number));
        }
        catch (IOException)
        {
            // The change is committed, and the next new log overwrites this file.
        }
    }

    /// <summary>Returns the committed lines, oldest first.</summary>
    /// <param name="log">What is committed.</param>
    /// <param name="remedy">Ends the message about damage.</param>
    /// <exception cref="WalCorruptionException">The log is damaged or missing.</exception>
    public List<T> Read(CommittedLog log, string remedy)
    {
        var path = PathOf(log.Number);
        if (!files.FileExists(path))
            throw Damaged("the file is missing");
        var bytes = DurableFile.ReadAll(files, path).AsSpan();
        if (log.Bytes < 0 || bytes.Length < log.Bytes || Crc32C.Compute(bytes[..log.Bytes]) != log.Checksum)
            throw Damaged($"it does not have the length and the checksum that {name}.json names");
        List<T> lines = [];
        try
        {
            for (var rest = bytes[..log.Bytes]; rest.IndexOf((byte)'\n') is >= 0 and var end; rest = rest[(end + 1)..])
                lines.Add(JsonSerializer.Deserialize(rest[..end], json)!);
        }
        catch (JsonException exception)
        {
            throw Damaged(exception.Message);
        }

        return lines;

        WalCorruptionException Damaged(string why) => new(path, 0, $"{why}. {remedy}");
    }

    private static int OtherThan(CommittedLog? log) => log?.Number == 0 ? 1 : 0;

    private CommittedLog Write(IWalFile file, CommittedLog log, IEnumerable<T> rows)
    {
        using var lines = new MemoryStream();
        var count = 0;
        foreach (var row in rows)
        {
            JsonSerializer.Serialize(lines, row, json);
            lines.WriteByte((byte)'\n');
            count++;
        }

        var bytes = lines.GetBuffer().AsSpan(0, (int)lines.Length);
        file.Write(log.Bytes, bytes);
        file.Sync();
        var checksum = Crc32C.Finish(Crc32C.Append(~log.Checksum, bytes));
        return new(log.Number, log.Lines + count, log.Bytes + bytes.Length, checksum);
    }

    private string PathOf(int number) => Path.Combine(directory, name + (number == 0 ? "-0.jsonl" : "-1.jsonl"));
}
