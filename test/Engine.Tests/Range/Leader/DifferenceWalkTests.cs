using GrainDb.Engine.Filters;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Engine.Tests.Runs;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>The walk over tiny blocks of several runs, against a list of all versions.</summary>
public sealed class DifferenceWalkTests
{
    private const string Fields = """[{"path":"$.n"}]""";
    private const int Keys = 80,
        Moments = 40;

    private static readonly IndexLayout Layout = new(new("i", [], [], Fields));

    [Fact]
    public void It_finds_the_entries_that_come_and_go_and_counts_each_written_or_expired_key()
    {
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, Effort.Of(15, 1_000)))
        {
            var random = new Random(seed);
            var replica = new DiskReplica(new());
            var versions = Write(replica, random);
            for (var count = 0; count < 10; count++)
            {
                var isOfBuild = count % 5 == 0;
                var after = (ulong)random.Next(1, Moments);
                var upTo = isOfBuild ? after : after + (ulong)random.Next(1, random.Next(2) == 0 ? 3 : Moments);
                var (entries, keys) = Read(replica, after, upTo, isOfBuild, maxBytes: random.Next(1, 500));

                var before = isOfBuild ? [] : LiveAt(versions, after);
                var now = LiveAt(versions, upTo);
                var wanted = EntriesOf(before)
                    .Except(EntriesOf(now))
                    .Select(entry => $"{entry} {false}")
                    .Concat(EntriesOf(now).Except(EntriesOf(before)).Select(entry => $"{entry} {true}"));
                var written = versions.Where(each => each.At > after && each.At <= upTo);
                var changed = isOfBuild ? now : written.Concat(before.Except(now)).DistinctBy(each => each.Key);
                Assert.Equal(wanted.Order(StringComparer.Ordinal), entries.Order(StringComparer.Ordinal));
                Assert.Equal(changed.Count(), keys);
            }
        }
    }

    /// <summary>At some moments most keys change, and at others a few distant ones.</summary>
    private static List<Version> Write(DiskReplica replica, Random random)
    {
        var versions = new List<Version>();
        for (var at = 1UL; at < Moments; at++)
        {
            var share = random.Next(5) == 0 ? 0.8 : 0.03;
            foreach (var key in Enumerable.Range(0, Keys).Where(_ => random.NextDouble() < share))
            {
                var json = random.Next(5) == 0 ? null : $$"""{"n":{{random.Next(3)}}}""";
                var expiry = json is not null && random.Next(4) == 0 ? at + (ulong)random.Next(1, 20) : 0;
                versions.Add(new($"k{key:00}", at, json, expiry));
                byte[] stored = json is null ? [] : [2, .. DiskReplica.Bytes(json)];
                lock (replica.Replica.Gate)
                    replica.Replica.Store.Table.Apply(
                        DiskReplica.Bytes(versions[^1].Key),
                        new(at),
                        json is null,
                        new(expiry),
                        stored
                    );
            }

            if (random.Next(8) == 0)
                replica.Replica.Flush();
        }

        return versions;
    }

    private static (List<string> Entries, int Keys) Read(
        DiskReplica replica,
        ulong after,
        ulong upTo,
        bool isOfBuild,
        int maxBytes
    )
    {
        var entries = new List<string>();
        var keys = 0;
        for (byte[]? next = []; next is not null; )
        {
            var request = new RangeChanges
            {
                After = new(after),
                AtLeast = new(upTo),
                Generation = 0,
                Start = next,
                Difference = new(Fields, Suffix: [], (int)EntrySet.Lenient, maxBytes) { IsOfBuild = isOfBuild },
            };
            var interval = new ChangeInterval(request, ReplicaTrio.Descriptor, KeyspacePartitioning.Range);
            var walk = new DifferenceWalk(request, interval, Layout, KeyspacePartitioning.Range, passed: null);
            while (replica.Replica.Walk((versions, _) => walk.ReadSlice(versions, sliceRows: 3))) { }

            (var page, var passed, next) = walk.ToPage();
            keys += passed;
            for (var at = 0; at < page.Length; at += EntryPage.HeadBytes + EntryPage.EntryAt(page, at).Length)
                entries.Add($"{Convert.ToHexString(EntryPage.EntryAt(page, at))} {EntryPage.IsPutAt(page, at)}");
        }

        return (entries, keys);
    }

    private static List<Version> LiveAt(List<Version> versions, ulong at) =>
        [
            .. versions
                .Where(each => each.At <= at)
                .GroupBy(each => each.Key, (_, chain) => chain.Last())
                .Where(each => each.Json is not null && (each.Expiry == 0 || each.Expiry > at)),
        ];

    private static IEnumerable<string> EntriesOf(List<Version> live) =>
        live.SelectMany(each => Layout.EntriesOf(DiskReplica.Bytes(each.Key), DiskReplica.Bytes(each.Json!)))
            .Select(Convert.ToHexString);

    /// <summary>A tombstone has no JSON.</summary>
    private sealed record Version(string Key, ulong At, string? Json, ulong Expiry);
}
