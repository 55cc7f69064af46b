using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Writes some layers as one run without their garbage, and puts it in their place. A flush is the merge of frozen
/// tables. Create it under the gate.
/// </summary>
/// <param name="stack">The replica's layers.</param>
/// <param name="inputs">Those to merge.</param>
/// <param name="oldestElsewhere">No other layer has an older version, and the active table has none either.</param>
internal sealed class RunMerge(LayerStack stack, Layers inputs, Timestamp oldestElsewhere) : IDisposable
{
    private const int ProgressBytes = 256 << 10;

    private readonly RunHold _hold = inputs.Directory.Hold(inputs.Runs);
    private readonly Timestamp _threshold = stack.Threshold;

    /// <summary>About how much of its runs is not garbage.</summary>
    public double LiveShare { get; init; } = 1;

    /// <summary>Blocks. If it fails, the layers stay as they are.</summary>
    /// <param name="progress">Gets the bytes that were read so far. It may wait or throw.</param>
    public void Run(Action<long>? progress)
    {
        // A merge that cannot end would take the room of the logs again and again.
        inputs.Directory.EnsureRoom(
            inputs.Frozen.Sum(table => table.PayloadBytes) + (long)(LiveShare * inputs.Runs.Sum(run => run.Bytes))
        );
        using var writer = new RunWriter(inputs.Directory);
        var cursor = new MergingCursor([.. inputs.Cursors(ReadMode.PastCache)]);
        var (read, reported) = (0L, 0L);
        for (cursor.Seek([], Timestamp.Max); cursor.IsValid; )
        {
            if (!IsGarbage(cursor.Head))
                writer.Add(cursor.Key.Span, cursor.Read());
            read += cursor.Entry.Payload;
            if (cursor.Timestamp > _threshold)
                cursor.Next();
            else
                cursor.SkipTo(cursor.Key.Span, Timestamp.Zero);
            if (read - reported >= ProgressBytes)
                progress?.Invoke(reported = read);
        }

        var merged = SortedRun.Of(writer.EndRun());
        lock (inputs.Directory.Gate)
            stack.TryReplace(inputs, merged);
    }

    public void Dispose()
    {
        lock (inputs.Directory.Gate)
            stack.EndMerge(inputs);
        _hold.Dispose();
    }

    /// <summary>
    /// A tombstone or an expired version must stay while it may hide an older version in another layer.
    /// </summary>
    private bool IsGarbage(MvccVersion version) =>
        version.Timestamp <= _threshold
        && !version.IsLiveAt(_threshold)
        && (version.Timestamp < oldestElsewhere || RunFaults.EarlyTombstoneDrop);
}
