using GrainDb.Engine.Wal.Journals;

namespace GrainDb.Engine.Wal.Inspection;

/// <summary>Inspects the journal of a node's data directory.</summary>
internal static class JournalInspection
{
    /// <returns>The number of problems.</returns>
    public static int Run(IWalFileSystem files, string path, TextWriter output, bool details)
    {
        try
        {
            var tails = JournalReader.ReadTails(files, path);
            foreach (var tail in details ? tails : [])
                Print(tail, output);
            output.WriteLine(
                tails is []
                    ? $"ok {path} empty"
                    : $"ok {path} tails {tails.Count}: the next start writes them to their logs"
            );
            return 0;
        }
        catch (WalCorruptionException damage)
        {
            output.WriteLine($"problem {damage.File} offset {damage.Offset}: {damage.Reason}");
            return 1;
        }
    }

    private static void Print(JournalTail tail, TextWriter output)
    {
        var (range, replica, segment, offset) = tail.Place;
        output.WriteLine(
            $"tail of range {range} incarnation {replica} for {WalFileNames.Segment(segment)} offset {offset}"
        );
        foreach (var record in tail.Batches.SelectMany(WalRecordCodec.Enumerate))
            output.WriteLine($"  {ReplicaInspection.Describe(record)}");
    }
}
