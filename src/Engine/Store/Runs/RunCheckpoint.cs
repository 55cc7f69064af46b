using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Runs;

/// <summary>Writes the checkpoint of a replica of either family, with its manifest if it has runs.</summary>
internal static class RunCheckpoint
{
    /// <summary>Blocks. Call it within <see cref="RunDirectory.ChangeCheckpoints"/>.</summary>
    /// <param name="log">The replica's log.</param>
    /// <param name="lsn">The last record of the state.</param>
    /// <param name="meta">The owner's description of the state.</param>
    /// <param name="stack">Its runs, which were flushed at that record and not since; null if it has none.</param>
    /// <param name="pace">Limits the rate.</param>
    /// <param name="writeRest">Writes the owner's blocks.</param>
    /// <param name="upTo">The largest timestamp up to that record; zero if it is unknown.</param>
    public static void Write(
        WriteAheadLog log,
        Lsn lsn,
        byte[] meta,
        LayerStack? stack,
        CheckpointPace? pace,
        Action<CheckpointWriter> writeRest,
        Timestamp upTo = default
    )
    {
        using var writer = log.BeginCheckpoint(lsn, meta, pace, hasRuns: stack is not null, upTo);
        var saved = stack?.Capture();
        if (saved is var (manifest, _))
            writer.WriteBlock(manifest.Encode());
        writeRest(writer);
        writer.Commit();
        if (stack is not { HasReplacedFiles: true })
            return;

        // The older checkpoint would keep the inputs of a merge, for good if nothing more is written.
        log.CopyCheckpoint(pace: null, CancellationToken.None);
        stack.SavedReplacements = saved!.Value.Replacements;
    }

    /// <summary>
    /// Frees replaced files and the older checkpoint without a flush: the newest checkpoint names the present runs.
    /// They may be ahead of it then, so the owner's replay must not depend on them. Blocks. Call it within
    /// <see cref="RunDirectory.ChangeCheckpoints"/>.
    /// </summary>
    /// <param name="log">The replica's log.</param>
    /// <param name="stack">Its runs.</param>
    /// <param name="lastDependent">The last record whose replay does depend on them. The checkpoint needs it.</param>
    public static void Amend(WriteAheadLog log, LayerStack stack, Lsn lastDependent)
    {
        if (!stack.HasReplacedFiles && !log.KeepsOlderCheckpoint)
            return;
        using (var newest = log.OpenNewestCheckpoint())
        {
            if (newest is not { HasRuns: true } || newest.Lsn < lastDependent)
                return;
        }

        var (manifest, replacements) = stack.CaptureRuns();
        log.ReplaceManifest(manifest.Encode());
        stack.SavedReplacements = replacements;
    }
}
