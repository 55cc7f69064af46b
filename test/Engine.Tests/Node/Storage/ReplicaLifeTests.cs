using CsCheck;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Storage;

public sealed class ReplicaLifeTests
{
    private const string FailedSync = "a sync failed";

    private static readonly Exception Damage = new WalCorruptionException("wal-1.log", 7, "a checksum is wrong");
    private static readonly Exception Passing = new IOException("too many open files");

    private readonly FakeTimeProvider _time = new();
    private readonly List<(LifeNews News, string Reason)> _told = [];
    private int _putAside;

    [Fact]
    public void A_replica_is_opened_when_it_is_needed_and_goes_back_to_its_files()
    {
        var life = Life();
        Assert.True(Use(life));
        Assert.Equal(LifeState.Open, life.State);
        Assert.False(Use(life));

        life.Closed();

        Assert.Equal(LifeState.Idle, life.State);
        Assert.True(Use(life));
        Assert.Empty(_told);
    }

    [Fact]
    public void A_failed_disk_is_no_damage_until_an_opening_finds_some()
    {
        var life = Opened();
        life.DiskFailed(FailedSync);
        life.Open(byLeader: false, () => throw Passing, () => false);
        Assert.True(life.HasDiskFailed);
        life.Open(byLeader: false, () => throw new WalBrokenException(FailedSync, Passing), () => false);
        Assert.True(life.HasDiskFailed);

        life.Open(byLeader: false, () => throw Damage, () => false);

        Assert.Equal((LifeState.Broken, false), (life.State, life.HasDiskFailed));
    }

    [Fact]
    public void A_damaged_replica_is_unmended_during_every_attempt_until_one_succeeds()
    {
        var life = Life();
        var found = new Queue<Exception>([Damage, Damage, Passing]);
        List<string?> seen = [];
        for (var use = 0; use < 3; use++)
            life.Open(byLeader: true, Open, () => true);

        Assert.Equal([null, Damage.Message, Damage.Message, Damage.Message], seen);
        Assert.Equal((LifeState.Open, null), (life.State, life.UnmendedReason));

        void Open()
        {
            seen.Add(life.UnmendedReason);
            if (found.TryDequeue(out var exception))
                throw exception;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_first_opening_that_the_disk_refuses_shows_unless_the_file_is_only_in_use(bool isInUse)
    {
        var life = Life();
        var refusal = new WalIOException("open", "wal-1.log", 5, "it fails") { IsInUse = isInUse };

        Use(life, found: refusal);

        Assert.Equal(isInUse ? null : refusal.Message, life.UnmendedReason);
        Assert.True(Use(life));
        Assert.Null(life.UnmendedReason);
    }

    [Fact]
    public void A_voting_replica_whose_log_failed_is_opened_again_at_once_and_then_after_a_pause()
    {
        var life = Opened();
        life.Break(FailedSync);
        Assert.Equal((LifeState.Broken, FailedSync), (life.State, life.BrokenReason));
        Assert.True(Use(life));
        Assert.Equal((LifeState.Open, null), (life.State, life.BrokenReason));

        life.Break(FailedSync);
        Assert.False(Use(life));
        _time.Advance(life.PauseBetweenReopenings);
        Assert.True(Use(life));

        Assert.Equal(
            [
                (LifeNews.Broken, FailedSync),
                (LifeNews.Reopened, FailedSync),
                (LifeNews.Broken, FailedSync),
                (LifeNews.Reopened, FailedSync),
            ],
            _told
        );
        Assert.Equal(0, _putAside);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replica_that_ran_out_of_memory_keeps_its_files_and_is_opened_until_it_fits(bool votes)
    {
        var life = Life(votes);
        Use(life);
        life.RanOutOfMemory();

        Assert.True(Use(life, byLeader: true, new WalBrokenException("no room", new InsufficientMemoryException())));
        Assert.Equal((OutOfMemory.Reason, false), (life.BrokenReason, life.IsLost));
        Assert.False(Use(life));
        _time.Advance(life.PauseBetweenReopenings);
        Assert.True(Use(life));

        Assert.Equal((LifeState.Open, 0), (life.State, _putAside));
        Assert.Equal([LifeNews.OutOfMemory, LifeNews.Reopened], _told.Select(told => told.News));
    }

    [Fact]
    public void A_damaged_log_is_read_once_more_and_then_put_aside_for_a_leader()
    {
        var life = Life();
        Use(life, byLeader: true, Damage);
        Use(life, byLeader: false, Damage);
        _time.Advance(life.PauseBetweenReopenings);
        Assert.Equal((0, LifeState.Broken), (_putAside, life.State));

        Use(life, byLeader: true, Damage, null);

        Assert.Equal((1, LifeState.Open), (_putAside, life.State));
        Assert.Equal([(LifeNews.Broken, Damage.Message)], _told);
    }

    [Fact]
    public void A_log_is_not_put_aside_again_before_a_pause_is_over()
    {
        var life = Life();
        Use(life, byLeader: true, Damage);
        for (var passed = TimeSpan.Zero; passed < life.PauseBetweenRebuilds; passed += life.PauseBetweenReopenings)
        {
            Use(life, byLeader: true, Damage);
            Assert.Equal(1, _putAside);
            _time.Advance(life.PauseBetweenReopenings);
        }

        Use(life, byLeader: true, Damage);
        Assert.Equal(2, _putAside);
    }

    [Fact]
    public void A_replica_whose_promise_is_lost_too_is_never_opened_again()
    {
        var life = Life();
        Use(life, byLeader: true, Damage);
        Assert.True(life.ShouldOpen());
        life.Open(byLeader: true, () => throw Damage, tryPutAside: () => false);

        Assert.True(life.IsLost);
        _time.Advance(TimeSpan.FromDays(1));
        Assert.False(Use(life, byLeader: true));
    }

    [Fact]
    public void A_failure_that_may_pass_leaves_a_replica_as_it_was()
    {
        var life = Life();
        Use(life, byLeader: true, Passing);
        Use(life, byLeader: true, Passing);
        Assert.Equal((LifeState.Idle, Passing.Message), (life.State, life.Problem));
        Assert.Equal([(LifeNews.NotOpened, Passing.Message)], _told);

        Use(life);
        life.Break(FailedSync);
        Use(life, byLeader: true, Passing);
        Assert.Equal((LifeState.Broken, FailedSync, 0), (life.State, life.BrokenReason, _putAside));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Files_of_a_newer_version_stay_untouched(bool votes)
    {
        var life = Life(votes);
        Use(life, byLeader: true, new UnknownFormatException("wal-1.log", 9));

        _time.Advance(TimeSpan.FromDays(1));
        Assert.False(Use(life, byLeader: true));
        Assert.Equal((LifeState.Broken, false, 0), (life.State, life.IsLost, _putAside));
    }

    [Fact]
    public void A_replica_that_contradicts_its_leader_stays_broken_whatever_else_happens()
    {
        var life = Opened();
        life.Break(FailedSync);
        life.Break("the leader's records contradict what is committed", mayReopen: false);
        life.Break(FailedSync);

        _time.Advance(TimeSpan.FromDays(1));
        Assert.False(Use(life, byLeader: true));
    }

    [Fact]
    public void An_eventual_replica_is_lost_only_if_its_files_are_damaged()
    {
        var (damaged, failed) = (Life(votes: false), Life(votes: false));
        Use(damaged, byLeader: false, Damage);
        Use(failed);
        failed.Break(FailedSync);

        Assert.Equal((true, false), (damaged.IsLost, failed.IsLost));
        Assert.Equal((false, true), (Use(damaged), Use(failed)));
        Assert.Equal(LifeState.Open, failed.State);
    }

    [Fact]
    public void What_breaks_while_it_is_opened_is_broken_afterwards()
    {
        var life = Life();
        life.Open(byLeader: false, () => life.Break("its state cannot be read"), () => false);

        Assert.Equal(LifeState.Broken, life.State);
    }

    /// <summary>
    /// In whatever order things happen, a log is put aside only for a leader, and only when it was damaged at the last
    /// look.
    /// </summary>
    [Fact]
    public void No_course_of_events_costs_a_log_that_can_be_read() =>
        Gen.Int[0, 8]
            .Array[0, 60]
            .Sample(
                events =>
                {
                    var life = Life();
                    foreach (var what in events)
                    {
                        var (wasLost, isDamaged, isPutAside, byLeader) = (life.IsLost, false, false, what % 2 == 0);
                        if (life.ShouldOpen())
                        {
                            Assert.False(wasLost);
                            life.Open(
                                byLeader,
                                () =>
                                {
                                    isDamaged = what <= 4;
                                    if (what <= 5)
                                        throw isDamaged ? Damage : Passing;
                                },
                                () =>
                                {
                                    isPutAside = true;
                                    return what != 2;
                                }
                            );
                            Assert.True(!isPutAside || (isDamaged && byLeader));
                        }

                        if (what == 7)
                            life.Break(FailedSync);
                        if (what == 8)
                            life.Closed();
                        _time.Advance(TimeSpan.FromSeconds(what));
                    }
                },
                iter: Effort.Of(2000, 20_000),
                threads: 1
            );

    private ReplicaLife Life(bool votes = true) => new(votes, _time, (news, reason) => _told.Add((news, reason)));

    private ReplicaLife Opened()
    {
        var life = Life();
        Use(life);
        return life;
    }

    /// <summary>Somebody needs the replica; its log can be put aside.</summary>
    /// <param name="life">Its life.</param>
    /// <param name="byLeader">Whether a leader needs it.</param>
    /// <param name="found">What each attempt to open it meets; the last one also those that follow.</param>
    /// <returns>Whether anything was done.</returns>
    private bool Use(ReplicaLife life, bool byLeader = false, params Exception?[] found)
    {
        var attempts = 0;
        if (!life.ShouldOpen())
            return false;
        life.Open(
            byLeader,
            () =>
            {
                if (found.Length > 0 && found[Math.Min(attempts++, found.Length - 1)] is { } exception)
                    throw exception;
            },
            () => ++_putAside > 0
        );
        return true;
    }
}
