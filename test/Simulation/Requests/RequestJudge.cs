using GrainDb.Histories;
using GrainDb.Histories.Linearizability;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Changes;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
using static GrainDb.Simulation.Requests.RequestHistory;

namespace GrainDb.Simulation.Requests;

/// <summary>
/// Compares all answers of a run with the versions that the mended cluster has. A write takes effect at most once, a
/// transaction is whole, and <c>notApplied</c> is true. A committed transaction is never reported as aborted, and one
/// that was given up never commits. Each key is linearizable, also in scans of several pages.
/// </summary>
internal sealed class RequestJudge(SimulatedCluster cluster, RequestHistory history, FeedReader feed)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, IReadOnlyList<KeyVersion>> _versions = [];

    /// <param name="before">Gets more answers, when the feed is complete.</param>
    public void Judge(Action? before)
    {
        cluster.Insist("reading all versions", ReadVersionsAsync);
        if (cluster.HasFailed)
            return;
        var newest = _versions.Values.SelectMany(chain => chain).Select(each => each.Version).DefaultIfEmpty().Max();
        cluster.Expect(
            cluster.Until(() => feed.CompleteUpTo >= newest, SimulatedCluster.EndsWithin),
            "the feed does not catch up"
        );
        feed.Stop();
        before?.Invoke();
        var broken = history
            .Writes.SelectMany(CheckOutcome)
            .Concat(VersionsChecker.Check(history.Operations, _versions))
            .Concat(LinearizabilityChecker.Check(history.Operations))
            .Concat(CheckFeed())
            .FirstOrDefault();
        cluster.Expect(broken is null, $"{broken}");
    }

    /// <summary>A scan comes first, because it waits for the transactions that are still undecided.</summary>
    private async Task ReadVersionsAsync(NodeProcess node)
    {
        await node.ScanAllAsync(Keyspace.Name, Timeout);
        foreach (var key in Keys)
        {
            var found = await node.Requests.Keys.HistoryAsync(
                Keyspace.Name,
                Bytes(key),
                HistoryQuery.First,
                Timeout,
                CancellationToken.None
            );
            _versions[key] =
            [
                .. Succeeded(found).Versions.Select(each => new KeyVersion(each.Version, Text(each.Value))),
            ];
        }

        static T Succeeded<T>(T result)
            where T : IFailable<T> => result.Failure is { } failure ? throw new GrainDbException(failure) : result;
    }

    /// <summary>All puts of a write are there once, at one timestamp, or none is. Each answer names that.</summary>
    private IEnumerable<Violation> CheckOutcome(AtomicWrite write)
    {
        var commits = write
            .Puts.SelectMany(put => _versions[put.Key].Where(each => each.Value == put.Value))
            .Select(each => each.Version)
            .ToList();
        if (commits.Count > write.Puts.Length)
            yield return new("once", $"{write} is there twice, at {string.Join(' ', commits)}");
        if (commits.Count != 0 && (commits.Count < write.Puts.Length || commits.Distinct().Count() > 1))
            yield return new("atomicity", $"{write} has the versions {string.Join(' ', commits)}");
        var commit = commits.FirstOrDefault();
        foreach (var (told, words) in write.Told.Where(each => each.Commit != commit))
            yield return new("honest outcomes", $"{write} is there at {commit}, but a client was told {told}: {words}");
    }

    private IEnumerable<Violation> CheckFeed()
    {
        var given = feed
            .Given.Select(change => (Key: Text(change.Key), new KeyVersion(change.Version, Text(change.Value))))
            .ToList();
        var wanted = _versions.SelectMany(chain => chain.Value, (chain, version) => (chain.Key, version)).ToList();
        foreach (var (key, version) in wanted.Except(given))
            yield return new("feed", $"it has not given {key} at {version.Version}");
        if (given.Count != wanted.Count)
            yield return new("feed", $"it has given {given.Count} changes, and there are {wanted.Count}");
    }
}
