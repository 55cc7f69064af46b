using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Writes some versions anew without their garbage, and puts them in the place of the old ones. It is a flush of the
/// frozen tables, a merge of runs, or the rewrite of one file. It begins to write only if the result fits. Create it
/// under the gate.
/// </summary>
/// <param name="stack">The replica's layers.</param>
/// <param name="replaced">Those that it replaces.</param>
/// <param name="file">The only file of the replaced run that it changes; null for all.</param>
/// <param name="rule">Tells garbage.</param>
/// <param name="room">What it may write.</param>
internal sealed class RunMerge(LayerStack stack, Layers replaced, RunFile? file, GarbageRule rule, MergeRoom room)
    : IDisposable
{
    private const int ProgressBytes = 256 << 10;
    private const int PageBytes = 4096;

    /// <summary>At most what a file adds to the key and value of a version, apart from indexes.</summary>
    private const int BytesAroundVersion = 48;

    private readonly RunHold _hold = replaced.Directory.Hold(stack.Layers.Runs);
    private bool _hasReplaced;
    private long _read;
    private long _reported;
    private long _lookedAt; // the written bytes when it last looked at the disk

    /// <summary>Whether it wrote nothing for lack of room. It is not chosen again until there is more.</summary>
    public bool WasRefusedAtOnce { get; private set; }

    private RunDirectory Directory => replaced.Directory;

    /// <summary>After so many bytes a merge looks at the disk again.</summary>
    public static int StepOf(RunSizes sizes) => Math.Min(sizes.FileBytes, CheckpointFileWriter.PacedSyncStepBytes);

    /// <summary>Blocks. If it fails, the layers stay as they are.</summary>
    /// <param name="progress">Gets the bytes that were read so far. It may wait or throw.</param>
    /// <returns>False if the result does not fit on the disk.</returns>
    public bool Run(Action<long>? progress)
    {
        if (file is not null && !HasGarbage(file, progress))
        {
            Directory.Garbage.NoteClean([file], rule.Threshold);
            return true;
        }

        var contention = Directory.Room.Contention;
        var factor = contention.FactorAt(rule.Threshold);
        var parts = Divide();
        var likely =
            replaced.Frozen.Sum(table => table.PayloadBytes + (table.Versions * BytesAroundVersion))
            + parts.SelectMany(part => part.Inputs.Runs).Sum(run => run.Bytes);
        if (likely * factor > room.Bytes && MeasureAll() * factor is > 0 and var needed && needed > room.Bytes)
        {
            room.Refused(needed);
            WasRefusedAtOnce = true;
            return false;
        }

        try
        {
            Write(parts, progress);
            contention.NoteSuccess();
            return true;
        }
        catch (DiskFullException)
        {
            contention.NoteFailure(rule.Threshold);
            room.Refused(MeasureAll() * contention.FactorAt(rule.Threshold));
            return false;
        }

        long MeasureAll() => parts.Sum(part => Measure(part.Inputs, progress));
    }

    public void Dispose()
    {
        lock (Directory.Gate)
            stack.EndMerge(replaced);
        if (file is not null && !_hasReplaced)
            Directory.Room.Borrow(file.Id, bytes: 0);
        _hold.Dispose();
    }

    /// <summary>The parts of the result, in the order of their keys.</summary>
    private List<MergePart> Divide()
    {
        if (file is null)
            return replaced.Frozen is [] ? MergePart.Divide(replaced) : [new(replaced, Kept: [])];
        var files = replaced.Runs[0].Files;
        var index = Array.IndexOf(files, file);
        return [new(new(Directory, [], []), files[..index]), new(Alone(file), files[(index + 1)..])];
    }

    private Layers Alone(RunFile input) => new(Directory, [], [new([input])]);

    private void Write(List<MergePart> parts, Action<long>? progress)
    {
        using var writer = new RunWriter(Directory);
        var result = new List<RunFile>();
        foreach (var part in parts)
        {
            if (part.Inputs is not { Frozen: [], Runs: [] })
                result.AddRange(Write(part.Inputs, writer, progress));
            result.AddRange(part.Kept);
        }

        lock (Directory.Gate)
            _hasReplaced = stack.TryReplace(replaced, SortedRun.Of([.. result]));
    }

    private RunFile[] Write(Layers inputs, RunWriter writer, Action<long>? progress)
    {
        var step = StepOf(Directory.Storage.Sizes);
        foreach (var (key, version) in Kept(inputs, progress))
        {
            if (file is not null)
                Directory.Room.Borrow(file.Id, writer.Bytes + version.Value.Length + step); // the step is for buffers
            writer.Add(key.Span, version);
            if (room.UsesReserve || writer.Bytes - _lookedAt < step)
                continue;
            _lookedAt = writer.Bytes;
            if (Directory.Room.Measure().Spare < step)
                throw new DiskFullException(Directory.Path, "others have taken the space that a merge needs");
        }

        var written = writer.EndRun();
        if (file is not null)
        {
            Directory.Room.Borrow(file.Id, writer.Bytes + (written.Length * PageBytes));
            Directory.Garbage.NoteClean(written, rule.Threshold);
        }

        return written;
    }

    /// <summary>The bytes that the new files have on disk. Nothing is written.</summary>
    private long Measure(Layers inputs, Action<long>? progress)
    {
        var bytes = 0L;
        RunFileWriter? writer = null;
        foreach (var (key, version) in Kept(inputs, progress))
        {
            if (writer is not { IsFull: false })
            {
                writer?.Finish();
                writer = new(id: 0, Directory.Storage.Sizes, part => bytes += part.Length);
            }

            writer.Add(key.Span, version.Timestamp, version.IsTombstone, version.ExpiresAt, version.Value.Span);
        }

        writer?.Finish();
        return bytes;
    }

    /// <summary>It reads no large value.</summary>
    private bool HasGarbage(RunFile input, Action<long>? progress) =>
        Walk(Alone(input), progress).TakeWhile(step => step.Fate == VersionFate.Stays).Count() < input.Versions;

    /// <summary>Each row is valid only until the next one.</summary>
    private IEnumerable<MvccRow> Kept(Layers inputs, Action<long>? progress) =>
        Walk(inputs, progress)
            .Where(step => step.Fate != VersionFate.Goes)
            .Select(step => new MvccRow(
                step.At.KeyMemory,
                step.Fate == VersionFate.Stays
                    ? step.At.Read()
                    : new(step.At.Timestamp, IsTombstone: true, ExpiresAt: default, Value: default)
            ));

    /// <summary>Stops at each version above the threshold, and at each key's newest one up to it.</summary>
    private IEnumerable<(VersionCursor At, VersionFate Fate)> Walk(Layers inputs, Action<long>? progress)
    {
        using var cursor = inputs.NewWalk(ReadMode.PastCache);
        for (cursor.Seek([], Timestamp.Max); cursor.IsValid; )
        {
            var fate = rule.Judge(cursor.Key, cursor.Head);
            yield return (cursor, fate);
            _read += fate == VersionFate.Stays ? cursor.Payload : cursor.Key.Length;
            if (cursor.Timestamp > rule.Threshold)
                cursor.Next();
            else
                cursor.NextKey();
            if (_read - _reported >= ProgressBytes)
                progress?.Invoke(_reported = _read);
        }
    }
}
