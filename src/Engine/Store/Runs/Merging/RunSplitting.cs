using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Divides runs at a key. Only the one file of each run that has keys of both sides is written anew. So neither side
/// keeps a key of the other, which may belong to another region. All members block.
/// </summary>
internal static class RunSplitting
{
    /// <summary>The runs without a key and all later ones.</summary>
    public static SortedRun[] Below(Layers layers, byte[] key, RunWriter into) =>
        [
            .. layers.Runs.SelectMany(run =>
                SortedRun.Of([
                    .. run.Files.Where(file => file.EndsBefore(key)),
                    .. Copy(Divided(layers, run, key), [], key, into),
                ])
            ),
        ];

    /// <summary>The rest, in the directory of another replica.</summary>
    public static SortedRun[] From(Layers layers, byte[] key, RunWriter into) =>
        [
            .. layers.Runs.SelectMany(run =>
            {
                RunFile[] linked =
                [
                    .. run
                        .Files.Where(file => !file.BeginsBefore(key))
                        .Select(file => into.Link(layers.Directory, file)),
                ];
                return SortedRun.Of([.. Copy(Divided(layers, run, key), key, end: null, into), .. linked]);
            }),
        ];

    /// <summary>
    /// Reads what a split will copy. Once it is in the log, a damaged block there would stop it half way.
    /// </summary>
    public static void Check(Layers layers, byte[] key)
    {
        foreach (var run in layers.Runs)
        {
            using var cursor = Divided(layers, run, key);
            for (cursor.Seek([], Timestamp.Max); cursor.IsValid; cursor.Next())
                cursor.ReadValue();
        }
    }

    private static RunCursor Divided(Layers layers, SortedRun run, byte[] key) =>
        new(
            layers.Directory,
            new(Array.FindAll(run.Files, file => file.BeginsBefore(key) && !file.EndsBefore(key))),
            ReadMode.PastCache
        );

    private static RunFile[] Copy(RunCursor cursor, byte[] start, byte[]? end, RunWriter into)
    {
        using (cursor)
        {
            for (cursor.Seek(start, Timestamp.Max); cursor.IsBefore(end); cursor.Next())
                into.Add(cursor.Key, cursor.Read());
        }

        return into.EndRun();
    }
}
