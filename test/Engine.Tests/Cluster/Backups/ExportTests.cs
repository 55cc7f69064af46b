using CsCheck;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Backups;

/// <summary>Versions on their way out of a range, and into another one.</summary>
public sealed class ExportTests
{
    [Fact]
    public void Pages_answer_every_read_like_the_store_although_it_collects_between_them() =>
        Gen.Int.Sample(seed =>
        {
            var random = new Random(seed);
            var (source, whole, copy) = (new MvccStore(), new MvccStore(), new MvccStore());
            for (var version = 1UL; version <= 300; version++)
            {
                var (key, kind) = ((byte)random.Next(12), random.Next(4));
                foreach (var store in (MvccStore[])[source, whole])
                    store.Apply([key], new(version), tombstone: kind == 0, new(kind == 1 ? version + 5 : 0), [key]);
            }

            var request = new RangeExport(
                [],
                Timestamp.Max,
                new((ulong)random.Next(100)),
                new(250),
                ChangesOnly: false,
                1
            );
            var rows = new List<MvccRow>();
            while (new TableWalks(source).Export(request, end: [10], maxBytes: random.Next(1, 20), rows) is { } next)
            {
                request = request with { Key = next.Key, Version = next.Timestamp };
                source.SetGcThreshold(new(Math.Min(250, source.GcThreshold.Value + (ulong)random.Next(12))));
                source.CollectSlice(64);
            }

            foreach (var (key, version) in VersionBlock.Decode(VersionBlock.Encode(rows)))
                Assert.True(
                    key.Span[0] < 10
                        && version.Timestamp <= request.UpTo
                        && copy.Apply(
                            key.Span,
                            version.Timestamp,
                            version.IsTombstone,
                            version.ExpiresAt,
                            version.Value.Span
                        )
                );
            for (var at = Timestamp.Later(request.After, source.GcThreshold); at <= request.UpTo; at = at.Next)
            {
                for (byte key = 0; key < 10; key++)
                    Assert.True(
                        (whole.TryGet([key], at, out var expected), expected.Timestamp)
                            == (copy.TryGet([key], at, out var found), found.Timestamp)
                    );
            }
        });

    [Fact]
    public async Task A_page_waits_for_a_transaction_that_may_commit_below_its_snapshot()
    {
        var rig = new ParticipantRig();
        var (id, prepared) = rig.Prepared(RangeRig.Put("k", "1"));
        var page = rig.Range.Leader.ExportAsync(All(rig.Range)).AsTask();
        rig.Resolve(id, prepared);
        Assert.Equal(prepared, Assert.Single(VersionBlock.Decode((await page).Versions)).Version.Timestamp);
    }

    [Fact]
    public async Task Imported_versions_survive_a_restart_and_none_comes_after_the_threshold()
    {
        var (source, target) = (RangeRig.New(), RangeRig.New());
        var first = source.Write(RangeRig.Put("k", "1")).Version;
        var second = source.Write(RangeRig.Put("k", "2")).Version;
        var versions = (await source.Leader.ExportAsync(All(source))).Versions;
        source.Write(RangeRig.Put("late", "1"));
        var late = (await source.Leader.ExportAsync(All(source))).Versions;

        var imports = Task.WhenAll(
            ImportAsync(versions, default),
            ImportAsync(default, first),
            ImportAsync(late, default)
        );
        target.Flush();
        Assert.All(await imports, Assert.Null);
        target = target.Restart(target.Disk);

        Assert.Equal(("1", "2", null), (target.Read("k", first), target.Read("k"), target.Read("late")));
        Assert.Equal(ErrorCode.SnapshotTooOld, (await target.BeginRead("k", first.Previous)).Failure?.Code);
        Assert.Equal(ErrorCode.InvalidRequest, (await ImportAsync(late, default))?.Code);
        Assert.True(target.Write(RangeRig.Put("k", "3")).Version > second);

        Task<Failure?> ImportAsync(ReadOnlyMemory<byte> block, Timestamp threshold) =>
            target.Leader.ImportAsync(new(block, threshold, 1)).AsTask();
    }

    [Fact]
    public async Task A_follower_serves_nothing_before_the_last_import()
    {
        var rig = RangeRig.New();
        var follower = new FollowerReader(
            rig.Acceptor,
            RangeRig.Descriptor,
            KeyspacePartitioning.Range,
            "node1",
            "local"
        )
        {
            IsImported = true,
        };
        var read = new RangeRead("k"u8.ToArray(), new Timestamp(5), 1);
        Assert.Equal(ErrorCode.Unavailable, follower.Read(read).Failure?.Code);

        var last = rig.Leader.ImportAsync(
            new(
                VersionBlock.Encode([new(read.Key, new(read.AsOf, IsTombstone: false, default, default))]),
                new Timestamp(1),
                1
            )
        );
        rig.Flush();

        Assert.Null(await last);
        Assert.True(follower.Read(read).Found);
    }

    private static RangeExport All(RangeRig rig) =>
        new([], Timestamp.Max, Timestamp.Zero, rig.Clock.Now(), ChangesOnly: false, 1);
}
