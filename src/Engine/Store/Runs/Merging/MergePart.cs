using GrainDb.Engine.Records;

namespace GrainDb.Engine.Runs;

/// <summary>
/// An interval of keys in the result of a merge: first what is written anew, and then files that stay as they are. So
/// ascending keys are compressed only once. No key is in two parts, so a part has all versions that decide about its
/// garbage. A kept file keeps its number, by which the <see cref="GarbageFinder"/> still comes to it.
/// </summary>
/// <param name="Inputs">The versions that are written anew. There may be none.</param>
/// <param name="Kept">The files behind them, in order.</param>
internal sealed record MergePart(Layers Inputs, RunFile[] Kept)
{
    /// <summary>Divides the runs of a merge into parts, in the order of their keys.</summary>
    public static List<MergePart> Divide(Layers merged)
    {
        var files = merged
            .Runs.SelectMany(run => run.Files)
            .OrderBy(file => file.FirstKey, KeyComparer.Instance)
            .ToList();
        var parts = new List<MergePart>();
        var inputs = new HashSet<RunFile>();
        var kept = new List<RunFile>();
        RunFile? endingLast = null;
        foreach (var (index, file) in files.Index())
        {
            // Even one shared key counts, also within a run: a tombstone must not go while a kept file has its value.
            var isAlone =
                (endingLast?.EndsBefore(file.FirstKey) ?? true)
                && (index + 1 == files.Count || file.EndsBefore(files[index + 1].FirstKey));
            if (endingLast?.EndsBefore(file.LastKey) ?? true)
                endingLast = file;
            if (isAlone && file.Summary.Payload >= merged.Directory.Storage.Sizes.LeastKeptBytes)
            {
                kept.Add(file);
                continue;
            }

            if (kept is not [])
                EndPart();
            inputs.Add(file);
        }

        EndPart();
        return parts;

        void EndPart()
        {
            var runs = merged.Runs.SelectMany(run => SortedRun.Of(Array.FindAll(run.Files, inputs.Contains)));
            parts.Add(new(new(merged.Directory, [], [.. runs]), [.. kept]));
            inputs.Clear();
            kept.Clear();
        }
    }
}
