using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The newest checkpoint as the blocks of a snapshot. Behind a manifest come the versions of its runs, one section in
/// each block. They are decoded and checked here, so damage never spreads.
/// </summary>
internal sealed class SnapshotSource : IDisposable
{
    private readonly RunDirectory? _directory;
    private readonly RunHold? _hold;
    private readonly (RunFile File, int Section)[] _sections = [];

    private SnapshotSource(CheckpointReader checkpoint, RunDirectory? directory)
    {
        (Checkpoint, _directory) = (checkpoint, directory);
        if (RunManifest.Of(checkpoint) is not { } manifest)
            return;
        _sections =
        [
            .. manifest.Files.SelectMany(
                file => Enumerable.Range(0, file.Sections),
                (file, section) => (file, section)
            ),
        ];
        _hold = directory!.Hold(manifest.Runs);
    }

    public CheckpointReader Checkpoint { get; }

    public int Count => (int)Checkpoint.BlockCount + _sections.Length;

    /// <summary>Null without a checkpoint. Blocks.</summary>
    public static SnapshotSource? Open(WriteAheadLog log, RunDirectory? directory)
    {
        using var all = directory?.Hold(runs: null);
        var checkpoint = log.OpenNewestCheckpoint();
        try
        {
            return checkpoint is null ? null : new(checkpoint, directory);
        }
        catch
        {
            checkpoint?.Dispose();
            throw;
        }
    }

    public async ValueTask<byte[]> ReadAsync(int index)
    {
        if (index == 0 || index > _sections.Length)
            return Checkpoint.ReadBlock(Math.Max(0, index - _sections.Length));
        var storage = _directory!.Storage;
        return await (storage.Lane?.RunAsync(Read) ?? storage.Fetches.RunAsync(Read));

        byte[] Read() => Encode(_sections[index - 1].File, _sections[index - 1].Section);
    }

    public void Dispose()
    {
        Checkpoint.Dispose();
        _hold?.Dispose();
    }

    private byte[] Encode(RunFile file, int section)
    {
        var rows = new List<MvccRow>();
        var copier = default(RowCopier);
        using var cursor = new RunCursor(_directory!, new([file]), ReadMode.PastCache);
        for (cursor.SeekSection(section); cursor.IsValid && cursor.Section == section; cursor.Next())
            rows.Add(copier.Keep(new(cursor.KeyMemory, cursor.Read()), cursor.Memory));
        return CheckpointBlockWriter.Encode(rows, Timestamp.Zero);
    }
}
