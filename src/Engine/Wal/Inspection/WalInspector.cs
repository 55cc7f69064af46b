using System.Globalization;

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
    }

    /// <summary>
    /// Checks at least what a recovery checks, and prints one line for each replica and each problem.
    /// </summary>
    /// <returns>
    /// The number of problems; 0 if every replica would start. Torn tails are printed, but do not count.
    /// </returns>
    public static int Verify(IWalFileSystem fs, string dir, TextWriter output) => Verify(fs, dir, output, _ => []);

    /// <summary>The same, with further checks of each replica's directory.</summary>
    internal static int Verify(
        IWalFileSystem fs,
        string dir,
        TextWriter output,
        Func<string, IEnumerable<WalCorruptionException>> findDamage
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

        output.WriteLine(problems == 0 ? "no problems" : problems.ToString(CultureInfo.InvariantCulture) + " problems");
        return problems;
    }

    private static IEnumerable<string> Replicas(IWalFileSystem fs, string directory)
    {
        if (!fs.DirectoryExists(directory))
            throw new DirectoryNotFoundException($"{directory} does not exist");
        var ranges = Path.Combine(directory, RangesDirectory);
        if (!fs.DirectoryExists(ranges))
        {
            // A process with several nodes has one data directory for each node.
            var nodes = fs.ListDirectories(directory)
                .Select(name => Path.Combine(directory, name))
                .Where(node => fs.DirectoryExists(Path.Combine(node, RangesDirectory)))
                .ToList();
            return nodes.Count == 0 ? [directory] : nodes.SelectMany(node => Replicas(fs, node));
        }

        return fs.ListDirectories(ranges)
            .OrderBy(name => long.TryParse(name, CultureInfo.InvariantCulture, out var id) ? id : long.MaxValue)
            .Select(name => Path.Combine(ranges, name));
    }
}
