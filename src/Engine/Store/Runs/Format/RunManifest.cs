using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The first block of a checkpoint with runs. It stands for all versions up to the checkpoint's record.
/// </summary>
/// <param name="GcThreshold">The threshold at that record, or a later one. No merge has used a higher one.</param>
internal sealed record RunManifest(Timestamp GcThreshold, SortedRun[] Runs)
{
    private const byte BlockVersion = 64;

    public IEnumerable<RunFile> Files => Runs.SelectMany(run => run.Files);

    public static bool IsBlock(ReadOnlySpan<byte> block) => block is [BlockVersion, ..];

    /// <summary>Null for a checkpoint without runs.</summary>
    public static RunManifest? Of(CheckpointReader checkpoint) =>
        checkpoint.HasRuns ? checkpoint.ReadBlocks().Select(Decode).First() : null;

    public static RunManifest Decode(ReadOnlyMemory<byte> block)
    {
        var from = new PayloadReader(block, "manifest of runs");
        from.Version(BlockVersion);
        var manifest = new RunManifest(from.Timestamp(), Many(() => new SortedRun(Many(() => RunFile.Decode(from)))));
        from.End();
        return manifest;

        T[] Many<T>(Func<T> read) => [.. Enumerable.Range(0, from.Count(leastBytesEach: 1)).Select(_ => read())];
    }

    /// <summary>The manifests of a directory's checkpoints, oldest first. A damaged checkpoint needs no runs.</summary>
    public static List<RunManifest> ReadAll(IWalFileSystem files, string directory)
    {
        var manifests = new List<RunManifest>();
        foreach (var name in files.ListFiles(directory).Where(name => WalFileNames.TryParseCheckpoint(name, out _)))
        {
            using var file = files.OpenRead(Path.Combine(directory, name));
            if (CheckpointReader.TryReadManifest(file) is { } block)
                manifests.Add(Decode(block));
        }

        return manifests;
    }

    public byte[] Encode()
    {
        var to = new PayloadWriter();
        to.Byte(BlockVersion);
        to.Timestamp(GcThreshold);
        to.Varint((ulong)Runs.Length);
        foreach (var run in Runs)
        {
            to.Varint((ulong)run.Files.Length);
            foreach (var file in run.Files)
                file.Encode(to);
        }

        return to.ToArray();
    }
}
