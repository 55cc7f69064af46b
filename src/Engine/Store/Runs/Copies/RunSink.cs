using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Turns the blocks of a state into runs and a checkpoint that names them, without loading them. Blocks of versions
/// must come first. Whenever their order begins anew, so does a run. All members block.
/// </summary>
/// <param name="directory">Gets the runs, and keeps them until the sink is disposed.</param>
/// <param name="into">Gets the manifest, and then all other blocks.</param>
internal sealed class RunSink(RunDirectory directory, Action<ReadOnlySpan<byte>> into) : IDisposable
{
    private readonly RunWriter _writer = new(directory);
    private readonly List<SortedRun> _runs = [];
    private Timestamp _threshold;
    private bool _hasManifest;

    public void Write(ReadOnlySpan<byte> block)
    {
        if (RunManifest.IsBlock(block))
        {
            _threshold = RunManifest.Decode(block.ToArray()).GcThreshold;
        }
        else if (block[0] <= CheckpointBlockFormat.Version)
        {
            WriteVersions(new(block));
        }
        else
        {
            Finish();
            into(block);
        }
    }

    /// <summary>Takes the runs of another replica on this node from a key on.</summary>
    public void Take(Layers layers, byte[] start, Timestamp threshold)
    {
        _runs.AddRange(RunSplitting.From(layers, start, _writer));
        _threshold = threshold;
    }

    /// <summary>Makes the runs durable, and writes the manifest, unless that has happened.</summary>
    public void Finish()
    {
        if (_hasManifest)
            return;
        _runs.AddRange(SortedRun.Of(_writer.EndRun()));
        into(new RunManifest(_threshold, [.. _runs]).Encode());
        _hasManifest = true;
    }

    public void Dispose() => _writer.Dispose();

    private void WriteVersions(CheckpointBlockReader versions)
    {
        if (_hasManifest)
            throw new InvalidDataException("a state has versions behind its other blocks");
        _threshold = Timestamp.Later(_threshold, versions.GcThreshold);
        while (versions.Read())
        {
            if (!_writer.Precedes(versions.Key, versions.Timestamp))
                _runs.Add(new(_writer.EndRun()));
            _writer.Add(versions.Key, versions.Timestamp, versions.IsTombstone, versions.ExpiresAt, versions.Value);
        }
    }
}
