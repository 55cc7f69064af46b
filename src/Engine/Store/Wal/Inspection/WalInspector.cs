using System.Globalization;
using GrainDb.Engine.Wal.Inspection;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Reads logs offline, for <c>graindb wal inspect</c> and <c>wal verify</c>. It accepts the directory of one replica, a
/// node's data directory (and inspects all replicas under <c>ranges</c>), or a directory of such directories. It
/// changes nothing and takes no lock. So for a running node it may report an append that has just begun. It never
/// prints payloads.
/// </summary>
internal static class WalInspector
{
    private const string RangesDirectory = "ranges";

    /// <summary>Prints all segments, batches, records, checkpoints and hard states.</summary>
    public static void Inspect(IWalFileSystem fs, string dir, TextWriter output) =>
        Run(fs, dir, output, details: true, _ => [], _ => ExpectedFiles.Unknown);

    /// <summary>
    /// Checks at least what a recovery checks, and prints one line for each replica and each problem.
    /// </summary>
    /// <returns>
    /// The number of problems; 0 if every replica would start. Torn tails are printed, but do not count.
    /// </returns>
    public static int Verify(IWalFileSystem fs, string dir, TextWriter output) =>
        Run(fs, dir, output, details: false, _ => [], _ => ExpectedFiles.Unknown);

    /// <summary>Inspects or verifies, with further checks of each replica's directory and each node's.</summary>
    internal static int Run(
        IWalFileSystem fs,
        string dir,
        TextWriter output,
        bool details,
        Func<string, IEnumerable<WalCorruptionException>> findDamage,
        Func<string, ExpectedFiles> expectedOf
    )
    {
        var (problems, nodes) = (0, Nodes(fs, dir));
        foreach (var replica in Replicas(fs, dir))
        {
            var manifest = details && NodeAround(replica) is { } around ? expectedOf(around) : ExpectedFiles.Unknown;
            var inspection = new ReplicaInspection(fs, replica, output, details, manifest.NameOfType);
            foreach (var damage in findDamage(replica))
                inspection.Problem(damage.File, damage.Offset, damage.Reason);
            inspection.Run();
            problems += inspection.Problems;
            if (nodes is [] && inspection.Last is { Closed: false } last)
                problems += InspectTail(replica, last);
        }

        problems += nodes.Sum(InspectNode);
        if (!details)
            output.WriteLine(
                problems == 0 ? "no problems" : problems.ToString(CultureInfo.InvariantCulture) + " problems"
            );
        return problems;

        int InspectTail(string replica, SegmentScan last)
        {
            var journal = NodeAround(replica) is { } node
                ? new JournalInspection(fs, node, expectedOf(node), output, details)
                : null;
            journal?.OfReplica(replica, last);
            if (journal is not { HasJournal: true })
                output.WriteLine(
                    $"note {replica}: it was not closed, and no journal was read; that may have further records"
                );
            return journal?.Problems ?? 0;
        }

        int InspectNode(string node)
        {
            var expected = expectedOf(node);
            var missing = expected
                .Opened.Select(range => Path.Combine(node, RangesDirectory, range.ToString()))
                .Where(replica => !fs.DirectoryExists(replica) || fs.ListFiles(replica) is [])
                .ToList();
            foreach (var replica in missing)
                output.WriteLine(
                    $"problem {replica} offset 0: the manifest lists this replica, but its files are missing"
                );
            var journal = new JournalInspection(fs, node, expected, output, details);
            journal.OfNode();
            return missing.Count + journal.Problems;
        }
    }

    /// <summary>Null if the directory of a replica was taken out of its node's.</summary>
    private static string? NodeAround(string replica)
    {
        var rooted = Path.IsPathRooted(replica) ? replica : Path.GetFullPath(replica);
        var ranges = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(rooted));
        return Path.GetFileName(ranges) == RangesDirectory ? Path.GetDirectoryName(ranges) : null;
    }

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
    internal static List<string> Nodes(IWalFileSystem fs, string directory)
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
