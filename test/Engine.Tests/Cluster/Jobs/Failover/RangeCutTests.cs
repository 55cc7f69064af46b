using System.Text;
using CsCheck;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Jobs.Failover;

public sealed class RangeCutTests
{
    private static readonly string[] Keys = ["a", "b", "c", "d"];

    [Fact]
    public void Successors_have_every_commit_up_to_the_cut_and_all_others_are_found_as_lost() =>
        Gen.Int.Sample(
            seed =>
            {
                var random = new Random(seed);
                var history = new History(random);
                var choice = new CutChoice([
                    .. history.Ranges.Select(
                        (rig, index) =>
                            RangeCut.Survey(rig.Range.Acceptor, "n", isImported: false)! with
                            {
                                Range = new(index),
                            }
                    ),
                ]);
                if (choice.FindSources(choice.Newest, _ => true)!.Count < 2)
                    return; // one range has collected beyond the other's intent
                var candidates = history
                    .Writes.SelectMany(write => new[] { write.Version, write.Version.Previous })
                    .Where(at => at >= choice.Oldest && at <= choice.Newest);
                var upTo = random.GetItems([.. candidates, choice.Newest], 1)[0];

                foreach (var (index, rig) in history.Ranges.Index())
                {
                    var successor = Succeed(rig, upTo);
                    var writes = history.Writes.FindAll(write => write.Range == index);
                    foreach (var key in Keys)
                        Assert.Equal(
                            writes.FindLast(write => write.Key == key && write.Version <= upTo)?.Value,
                            Read(rig, successor, key)
                        );
                    foreach (var (work, commit) in index == 0 ? history.Transactions : [])
                    {
                        var decision = rig.Flushed(
                            successor
                                .DecideAsync(
                                    new RangeDecide(work.Transaction, work.Deadline, Aborts: true, IsPrepared: true)
                                )
                                .AsTask()
                        );
                        Assert.Equal(commit <= upTo ? commit : Timestamp.Zero, decision.Outcome);
                    }

                    var lost = LaterWrites
                        .Find(rig.Range.Replica, RangeRig.Descriptor, KeyspacePartitioning.Range, upTo)
                        .Select(later => later.Write);
                    Assert.Equal(
                        writes
                            .Where(write => write.Version > upTo && write != history.Unresolved)
                            .Select(write => (write.Key, write.Value, false))
                            .Concat(
                                index == 1 && history.Intent is { } intent ? [(intent.Key, intent.Value, true)] : []
                            )
                            .Order(),
                        lost.Select(write =>
                                (
                                    Encoding.UTF8.GetString(write.Key.Span),
                                    write.Deleted ? null : Encoding.UTF8.GetString(write.Value.Span),
                                    write.IsUndecided
                                )
                            )
                            .Order()
                    );
                }
            },
            iter: 60
        );

    [Fact]
    public void A_repeated_request_is_answered_from_memory_only_if_its_effect_is_kept()
    {
        var rig = new ParticipantRig();
        RangeWrite[] requests =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(index => new RangeWrite([RangeRig.Put(Keys[index], "v")], Generation: 1)
                {
                    Id = index % 2 == 0 ? new WriteId(rig.Now, 1) : WriteId.None,
                    Idempotency = index % 2 == 0 ? null : new IdempotencyStamp(Keys[index], 1, default),
                }),
        ];
        var versions = Array.ConvertAll(requests, request => rig.Write(request).Version);
        var successor = Succeed(rig, versions[1]);

        var repeated = Array.ConvertAll(requests, request =>
            rig.Flushed(
                successor.WriteAsync(request with { IsRepetition = request.Idempotency is null }).AsTask()
            ).Version
        );

        Assert.Equal(versions[..2], repeated[..2]);
        Assert.All(repeated[2..], version => Assert.True(version > versions[3]));
    }

    [Fact]
    public void A_transaction_that_may_have_read_a_lost_write_does_not_commit()
    {
        var rig = new ParticipantRig();
        var kept = rig.Range.Write(RangeRig.Put("a", "kept")).Version;
        rig.Range.Write(RangeRig.Put("a", "lost"));
        var id = rig.NewId();
        var successor = Succeed(rig, kept);

        var commit = rig.Flushed(
            successor
                .CommitAsync(
                    new RangeCommit(rig.Work(id, id.Began, RangeRig.Put("a", "after lost")), [], Timestamp.Zero)
                )
                .AsTask()
        );

        Assert.Equal((ErrorCode.TransactionExpired, "kept"), (commit.Failure?.Code, Read(rig, successor, "a")));
    }

    [Fact]
    public void A_range_of_many_pages_is_copied_whole_also_after_its_reader_restarted()
    {
        var rig = new ParticipantRig();
        var (value, upTo) = (new string('v', 1000), Timestamp.Zero);
        for (var round = 0; round < 3; round++)
        {
            var versions = Enumerable
                .Range(0, 300)
                .Chunk(50)
                .Select(keys =>
                    rig.Range.Write([.. keys.Select(key => RangeRig.Put($"k{key}", value + round))]).Version
                )
                .ToList();
            upTo = round == 1 ? versions[^1] : upTo;
        }

        using var replica = RangeReplica.Open(
            rig.Range.Replica.Options,
            rig.Range.Disk.AfterProcessKill(),
            rig.Range.Clock
        );
        var successor = Succeed(rig, upTo, Open(rig, replica));

        Assert.Equal(600, successor.Replica.GetFigures().Versions);
        Assert.All(Enumerable.Range(0, 300), key => Assert.Equal(value + 1, Read(rig, successor, $"k{key}")));
    }

    /// <summary>The checkpoint gets a decision and a put while it is written, and the log then loses both.</summary>
    [Fact]
    public void A_recovery_leaves_out_what_a_checkpoint_has_of_lost_records()
    {
        var rig = new ParticipantRig();
        var (disk, options) = (rig.Range.Disk, rig.Range.Replica.Options);
        rig.Range.Write(RangeRig.Put("a", "kept"));
        var (id, prepared) = rig.Prepared(RangeRig.Put("b", "undecided"));
        rig.Range.Write(RangeRig.Put("c", "kept"));
        var segment = Path.Combine(options.Directory, WalFileNames.Segment(new(1)));
        var sound = disk.ReadAll(segment);
        disk.Faults = operation =>
        {
            if (!operation.Path.EndsWith(".ckpt.tmp", StringComparison.Ordinal))
                return DiskFault.None;
            disk.Faults = _ => DiskFault.None;
            rig.Resolve(id, prepared);
            rig.Range.Write(RangeRig.Put("a", "lost"));
            return DiskFault.None;
        };
        rig.Range.Replica.Checkpoint(CancellationToken.None);
        var damaged = disk.AfterPowerLoss(CrashOutcome.KeepUnsynced);
        using (var file = damaged.Open(segment))
            file.Write(0, sound);
        new LogSalvage(new(damaged, options.Directory, options.Range, options.Incarnation)).Run();
        using var replica = RangeReplica.Open(options, damaged, rig.Range.Clock);
        Assert.Equal(4, replica.GetFigures().Versions);

        var successor = Succeed(rig, Timestamp.Max, Open(rig, replica));

        Assert.Equal(("kept", "kept"), (Read(rig, successor, "a"), Read(rig, successor, "c")));
        Assert.Equal(2, successor.Replica.GetFigures().Versions);
        Assert.Equal(id, Assert.Single(successor.Replica.Transactions.Prepared.ByAge).Id);
        Assert.Equal(2, VersionPages.ReadNewest(replica, RangeRig.Descriptor).Count());
    }

    [Fact]
    public void A_reader_that_ends_before_the_oldest_snapshot_of_another_range_is_left_out()
    {
        static ReaderSnapshots Reader(long range, string node, ulong oldest, ulong newest) =>
            new(new(range), new(node, Guid.Empty), default, new(oldest), new(newest), new(newest));
        var choice = new CutChoice([
            Reader(1, "us", 0, 30),
            Reader(1, "ap", 10, 50),
            Reader(2, "us", 20, 40),
            Reader(3, "us", 0, 19),
        ]);
        string[]? SourcesAt(ulong upTo) =>
            choice
                .FindSources(new(upTo), node => node == "us")
                ?.Select(source => $"{source.Range}@{source.Reader.Node}")
                .ToArray();

        Assert.Equal((20UL, 40UL, 50UL), (choice.Oldest.Value, choice.Newest.Value, choice.Known.Value));
        Assert.Equal("1@ap 2@us", string.Join(' ', SourcesAt(40)!));
        Assert.Equal("1@us 2@us", string.Join(' ', SourcesAt(30)!));
        Assert.Null(SourcesAt(41));
        Assert.Null(SourcesAt(19));
    }

    [Fact]
    public void A_transaction_is_torn_if_one_part_stays_and_another_is_lost()
    {
        var kept = new ParticipantRig();
        TransactionId Anchor(bool isSettled)
        {
            var id = kept.NewId();
            Assert.Null(kept.CommitForOthers(kept.Work(id, id.Began, RangeRig.Put("a", "v"))).Failure);
            if (isSettled)
                kept.Settle(id);
            return id;
        }

        Anchor(isSettled: false);
        var after = kept.Now;
        var (unconfirmed, inReader, elsewhere) = (
            Anchor(isSettled: false),
            Anchor(isSettled: true),
            Anchor(isSettled: true)
        );
        var (anchorLost, prepared) = kept.Prepared(RangeRig.Put("b", "v"));
        kept.Resolve(anchorLost, prepared);
        var (undecided, _) = kept.Prepared(RangeRig.Put("c", "v"));
        var survey = new LossSurvey([ParticipantRig.Participants[1]], [], after, kept.Now);

        var parts = LaterWrites.FindKeptParts(kept.Range.Replica, RangeRig.Descriptor, survey, _ => "lost").ToList();
        var torn = LaterWrites.FindTorn([
            .. parts,
            new(inReader, "lost", IsLost: true, IsAnchor: false),
            new(undecided, "lost", IsLost: true, IsAnchor: true),
        ]);

        Assert.Contains(parts, part => part.Transaction == elsewhere);
        Assert.Equal(
            [(unconfirmed, "lost test"), (inReader, "lost test"), (anchorLost, "test")],
            torn.Select(found => (found.Id, string.Join(' ', found.Keyspaces)))
        );
    }

    private static ReplicaAcceptor Open(ParticipantRig rig, RangeReplica replica) =>
        new(
            replica,
            ReplicationOptions.Default,
            rig.Range.Time,
            new LeaseMemory(rig.Range.Time, rig.Range.Time.GetTimestamp())
        );

    /// <summary>Fills a successor on another disk, and leads it.</summary>
    private static RangeLeader Succeed(ParticipantRig rig, Timestamp upTo, ReplicaAcceptor? reader = null)
    {
        var (disk, options) = (new FaultyFileSystem(), rig.Range.Replica.Options with { IsUnfilled = true });
        disk.CreateDirectory(options.Directory);
        var acceptor = Open(rig, RangeReplica.Open(options, disk, rig.Range.Clock));
        var cut = new RangeCut(RangeRig.Descriptor, rig.Range.Replica.AppliedLsn, upTo, rig.Now);
        Assert.True(cut.TryFill(acceptor, reader ?? rig.Range.Acceptor, CancellationToken.None));
        var leader = new RangeLeader(acceptor, new RangeRig.NoPeers(), rig.Range.NewOptions());
        Assert.Null(rig.Flushed(leader.StartAsync()));
        return leader;
    }

    private static string? Read(ParticipantRig rig, RangeLeader leader, string key)
    {
        var read = rig.Flushed(
            leader.ReadAsync(new RangeRead(Encoding.UTF8.GetBytes(key), Timestamp.Zero, Generation: 1)).AsTask()
        );
        Assert.Null(read.Failure);
        return read.Found ? Encoding.UTF8.GetString(read.Value.Span) : null;
    }

    private sealed record Written(int Range, string Key, string? Value, Timestamp Version);

    /// <summary>
    /// Random writes in two ranges, and transactions that the first decides for both. The last one may stay prepared in
    /// the second range.
    /// </summary>
    private sealed class History
    {
        private readonly Random _random;

        public History(Random random)
        {
            _random = random;
            var first = RangeRig.New();
            Ranges = [new(first), new(new RangeRig(new FaultyFileSystem(), first.Time))];
            for (var step = random.Next(5, 40); step > 0; step--)
            {
                first.Time.Advance(TimeSpan.FromMilliseconds(random.Next(3)));
                if (random.Next(3) == 0)
                    Transact(isResolved: true);
                else if (random.Next(10) == 0)
                    Collect();
                else
                    Write(random.Next(2));
            }

            if (random.Next(2) == 0)
                Transact(isResolved: false);
        }

        public ParticipantRig[] Ranges { get; }

        public List<Written> Writes { get; } = [];

        /// <summary>Each with its commit timestamp; zero if it has not committed.</summary>
        public List<(TransactionWork Work, Timestamp Commit)> Transactions { get; } = [];

        /// <summary>The write that is still prepared.</summary>
        public Written? Intent { get; private set; }

        /// <summary>The same, if its transaction has committed.</summary>
        public Written? Unresolved { get; private set; }

        private (Written Written, KeyWrite Write) Draw(int range)
        {
            var (key, value) = (Keys[_random.Next(Keys.Length)], _random.Next(4) == 0 ? null : $"v{_random.Next()}");
            return (
                new(range, key, value, Timestamp.Zero),
                value is null ? RangeRig.Delete(key) : RangeRig.Put(key, value)
            );
        }

        private void Write(int range)
        {
            var (written, write) = Draw(range);
            var result = Ranges[range].Range.Write(write);
            Assert.Null(result.Failure);
            if (written.Value is not null || result.Existed) // deleting a missing key logs nothing
                Writes.Add(written with { Version = result.Version });
        }

        private void Collect()
        {
            var rig = Ranges[_random.Next(2)];
            rig.Flushed(rig.Range.Leader.Retention.RaiseThresholdAsync(rig.Now.Add(TimeSpan.FromMilliseconds(-5))));
            rig.Range.Replica.CollectGarbageSlice(1000);
        }

        private void Transact(bool isResolved)
        {
            var (anchor, other, own, part) = (Ranges[0], Ranges[1], Draw(0), Draw(1));
            Assert.True(anchor.Range.Clock.TryReceive(other.Now));
            var id = anchor.NewId();
            var prepared = other.PreparedAt(other.Work(id, id.Began, part.Write));
            var work = anchor.Work(id, id.Began, own.Write);
            var commit = _random.Next(4) == 0 ? Timestamp.Zero : anchor.CommitForOthers(work, prepared).CommitTimestamp;
            Transactions.Add((work, commit));
            if (!commit.IsZero)
                Writes.AddRange([own.Written with { Version = commit }, part.Written with { Version = commit }]);
            if (isResolved)
                other.Resolve(id, commit);
            else
                (Intent, Unresolved) = (part.Written, commit.IsZero ? null : Writes[^1]);
        }
    }
}
