using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Changes;

/// <summary>
/// Compares what a feed gave with what is there: every change and every expiry up to its position once, and nothing
/// else.
/// </summary>
internal sealed class FeedJudge(SimulatedCluster cluster, Func<SimulatedRange, RangeReplica> replicas)
{
    private readonly record struct Event(string Key, Timestamp Version, bool IsExpiry);

    private readonly record struct Content(bool Deleted, Timestamp Previous, Timestamp ExpiresAt, string Value);

    public IEnumerable<string> Judge(FeedReader reader)
    {
        var given = new Dictionary<Event, Content>();
        foreach (var change in reader.Given)
        {
            var which = new Event(Encoding.UTF8.GetString(change.Key.Span), change.Version, change.IsExpiry);
            if (!given.TryAdd(which, ContentOf(change)))
                yield return $"feed: {which} has two positions";
        }

        foreach (var (which, wanted) in cluster.Data.Keys.Concat(cluster.Data.ExpiringKeys).SelectMany(EventsOf))
        {
            if (!given.Remove(which, out var content))
            {
                if (which.Version <= reader.CompleteUpTo)
                    yield return $"feed: {which} was never given, and everything up to {reader.CompleteUpTo} was";
            }
            else if (content != wanted)
            {
                yield return $"feed: {which} was given as {content}, and must be {wanted}";
            }
        }

        foreach (var which in given.Keys)
            yield return $"feed: {which} was given, and never happened";
    }

    private static Content ContentOf(FeedChange change) =>
        new(change.Deleted, change.Previous, change.ExpiresAt, Encoding.Latin1.GetString(change.Value.Span));

    /// <summary>Returns what a feed must give for a key, also in the future.</summary>
    private IEnumerable<(Event, Content)> EventsOf(string key)
    {
        var versions = new List<MvccVersion>();
        SimulatedRuns.History(replicas(cluster.Data.RangeOf(key)), Encoding.UTF8.GetBytes(key), versions);
        var (live, expiresAt) = (Timestamp.Zero, Timestamp.Zero);
        foreach (var version in versions.OrderBy(version => version.Timestamp))
        {
            if (!expiresAt.IsZero && expiresAt <= version.Timestamp)
            {
                yield return Expiry();
                (live, expiresAt) = (Timestamp.Zero, Timestamp.Zero);
            }

            var value = version.IsTombstone
                ? ""
                : Encoding.Latin1.GetString(StoredValue.Read(version.Value).Value.Span);
            if (value != ExpiringClient.Keeps)
                expiresAt = version.ExpiresAt;
            if (!version.IsTombstone || !live.IsZero)
                yield return (
                    new(key, version.Timestamp, IsExpiry: false),
                    new(version.IsTombstone, live, expiresAt, value)
                );
            live = version.IsTombstone ? Timestamp.Zero : version.Timestamp;
        }

        if (!expiresAt.IsZero)
            yield return Expiry();

        (Event, Content) Expiry() =>
            (new(key, expiresAt, IsExpiry: true), new(Deleted: true, live, Timestamp.Zero, ""));
    }
}
