using System.Text;
using CsCheck;
using GrainDb.Engine.Changes;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Feeds;

/// <summary>A feed has one event for every key that expires, at its place in the order.</summary>
public sealed class ExpiryFeedTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>Two sources that divide the keys of the one range, as two ranges would.</summary>
    private static readonly (byte[] Start, byte[]? End)[] Sources = [([], "e"u8.ToArray()), ("e"u8.ToArray(), null)];

    [Fact]
    public void A_tick_wakes_only_the_waiter_whose_key_has_expired()
    {
        var rig = RangeRig.New();
        var put = rig.Write(RangeRig.Put("a", "1", timeToLive: Second), RangeRig.Put("x", "1", timeToLive: Second));
        var replaced = rig.Write(RangeRig.Put("x", "2")).Version;
        var (first, second) = (Ask(rig, replaced, 0, wait: 5), Ask(rig, replaced, 1, wait: 5));
        rig.Pass(Second / 2);
        Assert.False(first.IsCompleted);

        rig.Pass(Second);

        var change = Assert.Single(first.Answered().Changes);
        Assert.Equal(
            (put.Version.Add(Second), put.Version, true, true),
            (change.Version, change.Previous, change.Deleted, change.IsExpiry)
        );
        Assert.False(second.IsCompleted);
    }

    [Fact]
    public void A_request_of_an_earlier_version_gets_no_expiries()
    {
        var rig = RangeRig.New();
        var put = rig.Write(RangeRig.Put("a", "1", timeToLive: Second)).Version;
        rig.Pass(2 * Second);

        var request = new RangeChanges { After = put, Generation = 1 };

        Assert.Empty(rig.Leader.ChangesAsync(request, CancellationToken.None).AsTask().Answered().Changes);
    }

    [Fact]
    public void An_answer_is_bounded_however_many_keys_expire_at_once()
    {
        var rig = RangeRig.New();
        var put = rig.Write([
            .. Enumerable.Range(0, 200).Select(n => RangeRig.Put($"a{n:d3}", "1", timeToLive: Second)),
        ]);
        rig.Pass(2 * Second);

        var answer = Ask(rig, put.Version, 0, maxChanges: 7).Answered();

        Assert.Equal((7, put.Version.Add(Second).Previous), (answer.Changes.Count, answer.Resolved));
    }

    /// <summary>
    /// Times are multiples of one step, so that expiries meet each other and commits. The reader begins again at its
    /// position now and then, and small capacities make it leave the remembered expiries.
    /// </summary>
    [Fact]
    public void A_reader_gets_every_commit_and_expiry_once_and_in_order() =>
        Gen.Select(
                Gen.Int[0, 3].Select(size => size == 0 ? 1000 : size),
                Gen.Select(Gen.Int[0, 11], Gen.Int[0, 9], Gen.Int[0, 5]).Array[1, 100]
            )
            .Sample((remembered, steps) => new Run(remembered).Carry(steps), iter: Effort.Of(75, 3000));

    private static Task<RangeChangesResult> Ask(
        RangeRig rig,
        Timestamp after,
        int source,
        int wait = 0,
        int maxChanges = 100,
        ReadOnlyMemory<byte> expiredKey = default
    ) =>
        rig
            .Leader.ChangesAsync(
                new RangeChanges
                {
                    After = after,
                    ExpiredKey = expiredKey,
                    Generation = 1,
                    Start = Sources[source].Start,
                    End = Sources[source].End,
                    MaxChanges = maxChanges,
                    Wait = wait * Second,
                    WithExpiries = true,
                },
                CancellationToken.None
            )
            .AsTask();

    private sealed record Event(Timestamp At, bool IsCommit, string Key, Timestamp Previous);

    private sealed class Run(int remembered)
    {
        private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

        private readonly Dictionary<string, (Timestamp Version, Timestamp ExpiresAt)> _live = [];
        private readonly List<Event> _expected = [];
        private readonly List<Event> _read = [];
        private RangeRig _rig = RangeRig.New(new RangeCapacity { RecentChanges = remembered });
        private ChangeMerger _merger = new(default, Sources.Length);

        public void Carry((int Kind, int Key, int Size)[] steps)
        {
            foreach (var (kind, key, size) in steps)
                Take(kind, key, size);
            _rig.Pass(8 * Step);
            var end = _rig.Clock.Now();
            Expire(end);
            for (var source = 0; _merger.Position.CompleteUpTo < end; source++)
                Read(source, size: 2);
            Assert.Equal(
                _expected.OrderBy(e => e.At).ThenBy(e => e.IsCommit).ThenBy(e => e.Key, StringComparer.Ordinal),
                _read
            );
        }

        private void Take(int kind, int key, int size)
        {
            var keys = Enumerable.Range(key, 1 + size).Select(index => $"{(char)('a' + index)}").ToList();
            switch (kind)
            {
                case <= 1:
                    Write([.. keys.Select(name => RangeRig.Put(name, "v", timeToLive: (1 + (key % 3)) * Step))]);
                    break;
                case 2:
                    Write([.. keys.Select(name => RangeRig.Put(name, "v") with { KeepsExpiry = key % 3 > 0 })]);
                    break;
                case 3:
                    Write([RangeRig.Put("z", "v"), .. keys.Select(name => RangeRig.Delete(name))]);
                    break;
                case <= 5:
                    _rig.Pass(Step);
                    break;
                case <= 8:
                    Read(key, size);
                    break;
                case 9:
                    _merger = new(_merger.Position, Sources.Length);
                    break;
                case 10:
                    _ = _rig.Leader.Retention.RaiseThresholdAsync(_merger.Position.CompleteUpTo.Previous);
                    _rig.Flush();
                    _rig.Replica.CollectGarbageSlice(64);
                    break;
                case 11 when size == 0:
                    _rig.Time.Advance(_rig.Clock.MaxOffset);
                    _rig = _rig.Restart(_rig.Disk.AfterProcessKill());
                    break;
            }
        }

        private void Write(KeyWrite[] writes)
        {
            var commit = _rig.Write(writes).Version;
            Expire(commit);
            foreach (var write in writes)
            {
                var key = Encoding.UTF8.GetString(write.Key.Span);
                var existed = _live.Remove(key, out var old);
                if (existed || write.Kind == WriteKind.Put)
                    _expected.Add(new(commit, IsCommit: true, key, old.Version));
                var expiresAt =
                    write.KeepsExpiry ? old.ExpiresAt
                    : write.TimeToLive is { } ttl ? commit.Add(ttl)
                    : default;
                if (write.Kind == WriteKind.Put)
                    _live[key] = (commit, expiresAt);
            }
        }

        private void Expire(Timestamp now)
        {
            foreach (var (key, (version, expiresAt)) in _live)
            {
                if (!expiresAt.IsZero && expiresAt <= now && _live.Remove(key))
                    _expected.Add(new(expiresAt, IsCommit: false, key, version));
            }
        }

        private void Read(int source, int size)
        {
            source %= Sources.Length;
            var answer = Ask(_rig, _merger.FrontierOf(source), source, 0, 1 + size, _merger.ExpiredKeyOf(source))
                .Answered();
            Assert.Null(answer.Failure);
            _merger.Add(source, answer);
            foreach (var (_, change) in _merger.Take(1 + size, 1000))
                _read.Add(
                    new(change.Version, !change.IsExpiry, Encoding.UTF8.GetString(change.Key.Span), change.Previous)
                );
        }
    }
}
