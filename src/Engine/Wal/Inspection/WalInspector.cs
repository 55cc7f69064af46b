using System.Globalization;
using GrainDb.Engine.Wal.Inspection;
using GrainDb.Engine.Wal.Journals;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Reads logs offline, for <c>graindb wal inspect</c> and <c>wal verify</c>. It accepts the directory of one replica, a
/// node's data directory (and inspects all replicas under <c>ranges</c>), or a directory of such directories. It
/// changes nothing and takes no lock. So for a running node it may report an append that has just begun. It never
/// prints payloads.
/// </summary>
public static class WalInspector
{
    private const string RangesDirectory = "ranges";

    /// <summary>Prints all segments, batches, records, checkpoints and hard states.</summary>
    public static void Inspect(IWalFileSystem fs, string dir, TextWriter output)
    {
        ArgumentNullException.ThrowIfNull(fs);
        ArgumentNullException.ThrowIfNull(output);
        foreach (var replica in Replicas(fs, dir))
            new ReplicaInspection(fs, replica, output, details: true).Run();
        _ = InspectJournals(fs, dir, output, details: true, _ => false);
    }

    /// <summary>
    /// Checks at least what a recovery checks, and prints one line for each replica and each problem.
    /// </summary>
    /// <returns>
    /// The number of problems; 0 if every replica would start. Torn tails are printed, but do not count.
    /// </returns>
    public static int Verify(IWalFileSystem fs, string dir, TextWriter output) =>
        Verify(fs, dir, output, _ => [], _ => false);

    /// <summary>The same, with further checks of each replica's directory and each node's.</summary>
    internal static int Verify(
        IWalFileSystem fs,
        string dir,
        TextWriter output,
        Func<string, IEnumerable<WalCorruptionException>> findDamage,
        Func<string, bool> needsJournal
    )
    {
        ArgumentNullException.ThrowIfNull(fs);
        ArgumentNullException.ThrowIfNull(output);
        var problems = 0;
        foreach (var replica in Replicas(fs, dir))
        {
            var inspection = new ReplicaInspection(fs, replica, output, details: false);
            foreach (var damage in findDamage(replica))
                inspection.Problem(damage.File, damage.Offset, damage.Reason);
            inspection.Run();
            problems += inspection.Problems;
        }

        problems += InspectJournals(fs, dir, output, details: false, needsJournal);
        output.WriteLine(problems == 0 ? "no problems" : problems.ToString(CultureInfo.InvariantCulture) + " problems");
        return problems;
    }

    /// <summary>Nodes before 0.4.0 have no journal.</summary>
    private static int InspectJournals(
        IWalFileSystem fs,
        string directory,
        TextWriter output,
        bool details,
        Func<string, bool> needsJournal
    ) =>
        Nodes(fs, directory)
            .Where(node => fs.FileExists(Path.Combine(node, Journal.FileName)) || needsJournal(node))
            .Sum(node => JournalInspection.Run(fs, Path.Combine(node, Journal.FileName), output, details));

    private static IEnumerable<string> Replicas(IWalFileSystem fs, string directory) =>
        Nodes(fs, directory) is [_, ..] nodes
            ? nodes
                .Select(node => Path.Combine(node, RangesDirectory))
                .SelectMany(
                    ranges =>
                        fs.ListDirectories(ranges)
                            .OrderBy(name =>
                                long.TryParse(name, CultureInfo.InvariantCulture, out var id) ? id : long.MaxValue
                            ),
                    Path.Combine
                )
            : [directory];

    /// <summary>A process with several nodes has one data directory for each node.</summary>
    private static List<string> Nodes(IWalFileSystem fs, string directory)
    {
        if (!fs.DirectoryExists(directory))
            throw new DirectoryNotFoundException($"{directory} does not exist");
        return IsNode(directory)
            ? [directory]
            : [.. fs.ListDirectories(directory).Select(name => Path.Combine(directory, name)).Where(IsNode)];

        bool IsNode(string path) =>
            PathStatus.UnlessDenied(() => fs.DirectoryExists(Path.Combine(path, RangesDirectory)));
    }
}
