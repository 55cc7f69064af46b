using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Table;
using GrainDb.Membership.Wire;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>
/// The rules by which the leader of the membership group changes the table. A silo is written as its node's letter and
/// a generation.
/// </summary>
public sealed class MemberLivenessTests
{
    private readonly Dictionary<string, Sender> _senders = [];
    private MemberLiveness _liveness = new();
    private MembershipTableContent _table = MembershipTableContent.Empty("");

    public MemberLivenessTests()
    {
        foreach (var silo in (string[])["a1", "b1", "c1"])
        {
            Assert.Equal(VerdictKind.Done, Enter(silo));
            Assert.True(Write(silo, silo, SiloStatus.Active));
        }

        Pass(0, "a1", "b1", "c1");
    }

    [Fact]
    public void Each_write_raises_the_version_by_one_and_needs_both_etags()
    {
        var (before, row) = (_table, _table.Find("a1")!);
        Assert.True(Write("b1", "b1", SiloStatus.ShuttingDown));

        Assert.Equal(before.Version + 1, _table.Version);
        Assert.Null(_liveness.Write(_table, new RowWrite("a1", row, $"{row.ETag}", $"{before.ETag}")));
        Assert.Null(_liveness.Write(_table, new RowWrite("a1", row, $"{row.ETag - 1}", $"{_table.ETag}")));
        Assert.NotNull(_liveness.Write(_table, new RowWrite("a1", row, $"{row.ETag}", $"{_table.ETag}")));
    }

    [Fact]
    public void A_vote_counts_only_against_a_silo_that_the_leader_does_not_hear()
    {
        Pass(2.5, "a1", "b1");
        Assert.False(Write("a1", "c1", SiloStatus.Dead));
        Pass(0.5, "a1", "b1");
        Assert.True(Write("a1", "c1", SiloStatus.Dead));
    }

    [Fact]
    public void Votes_that_keep_coming_count_although_the_silo_greets()
    {
        for (var second = 0; second < MemberLiveness.PersistentVotes.TotalSeconds; second++)
        {
            Assert.False(Write("a1", "c1", SiloStatus.Dead));
            Pass(1, "a1", "b1", "c1");
        }

        Assert.True(Write("a1", "c1", SiloStatus.Dead));
    }

    [Fact]
    public void Votes_of_two_outages_do_not_add_up()
    {
        Assert.False(Write("a1", "c1", SiloStatus.Dead));
        Pass(60, "a1", "b1", "c1");
        Assert.False(Write("a1", "c1", SiloStatus.Dead));
    }

    [Fact]
    public void A_dead_silo_neither_votes_nor_returns()
    {
        Pass(4.5, "a1", "b1");
        Assert.Equal(["a1", "b1"], Living());
        Pass(3, "a1");

        Assert.False(Write("c1", "b1", SiloStatus.Dead));
        Assert.False(Write("c1", "c1", SiloStatus.Active));
        Assert.Equal(VerdictKind.Dead, Enter("c1")); // not Refused, which would end its process
    }

    [Fact]
    public void A_new_leader_counts_silence_from_its_own_beginning()
    {
        Pass(60, "a1", "b1", "c1");
        _liveness = new MemberLiveness();
        Pass(1, "a1");
        Assert.False(Write("a1", "c1", SiloStatus.Dead));
        Pass(3, "a1", "b1");
        Assert.Equal(["a1", "b1", "c1"], Living());
        Pass(0.5, "a1", "b1");
        Assert.Equal(["a1", "b1"], Living());
    }

    [Fact]
    public void After_a_restart_of_all_nodes_their_greetings_bury_the_old_rows_at_once()
    {
        _liveness = new MemberLiveness();
        _senders.Clear();
        Greet("a", silo: null);
        Greet("b", silo: null);
        Pass(0);
        Assert.Equal(["c1"], Living());
        Assert.Equal(VerdictKind.Wait, Enter("a2")); // Orleans would try to reach c1

        Greet("c", silo: null);
        Pass(0);
        Assert.Equal(VerdictKind.Done, Enter("a2"));
    }

    [Fact]
    public void A_new_silo_of_the_same_process_buries_the_older_one_with_its_own_row()
    {
        var version = _table.Version;
        Assert.Equal(VerdictKind.Done, Enter("a2"));
        Assert.Equal(VerdictKind.Done, Enter("a2")); // its answer was lost

        Assert.Equal(["a2", "b1", "c1"], Living());
        Assert.Equal(version + 1, _table.Version);
    }

    [Fact]
    public void A_second_process_gets_the_name_only_when_the_first_is_silent()
    {
        var second = new Sender("a", Guid.NewGuid(), "elsewhere:1");
        for (var round = 0; round < 10; round++)
        {
            _liveness.Hear(new Heartbeat(second, Guid.NewGuid(), "a2", null, null, 0));
            var verdict = _liveness.Enter(_table, new Entrance(second, RowOf("a2")), default).Verdict;
            Assert.Equal(VerdictKind.NameInUse, verdict.Kind);
            Assert.Contains("at a:1", verdict.Reason, StringComparison.Ordinal);
            Pass(0.5, "a1", "b1", "c1");
        }

        Assert.Equal(["a1", "b1", "c1"], Living());
        Pass(1.5, "b1", "c1");
        _senders["a"] = second;
        Assert.Equal(VerdictKind.Done, Enter("a2"));
        Assert.Equal(["a2", "b1", "c1"], Living());
    }

    [Fact]
    public void Silos_start_in_turn_but_none_waits_for_ever()
    {
        Assert.Equal(VerdictKind.Done, Enter("d1"));
        Assert.Equal(VerdictKind.Wait, Enter("e1"));
        Assert.True(Write("d1", "d1", SiloStatus.Active));
        Assert.Equal(VerdictKind.Done, Enter("e1"));
        Pass(MemberLiveness.StartReservation.TotalSeconds, "a1", "b1", "c1", "d1", "e1");
        Assert.Equal(VerdictKind.Done, Enter("f1"));
    }

    [Fact]
    public void The_database_says_who_may_vote_and_who_was_removed_while_it_was_down()
    {
        var nodes = _liveness.Nodes([new("a", Guid.Empty), new("z", Guid.Empty)], node => node switch
            {
                "a" or "b" => NodeState.Active,
                "z" => NodeState.Removed,
                _ => null,
            });

        Assert.Equal(
            [("a", false), ("b", false), ("z", true)],
            nodes.Select(node => (node.Replica.Node, node.IsRemoved))
        );
    }

    [Fact]
    public void The_table_does_not_grow_with_restarts()
    {
        for (var generation = 2; generation < 100; generation++)
            Assert.Equal(VerdictKind.Done, Enter($"a{generation}"));

        Assert.Equal(["a99", "b1", "c1"], Living());
        Assert.InRange(_table.Silos.Count, 4, 20);
        Assert.NotNull(_table.Find("a98"));
    }

    private static MembershipRow RowOf(string silo) =>
        new()
        {
            Silo = silo,
            ETag = 0,
            Status = SiloStatus.Created,
            SiloName = silo[..1],
            HostName = "",
            RoleName = null,
            ProxyPort = 0,
            UpdateZone = 0,
            FaultZone = 0,
            StartTime = default,
            IAmAliveTime = default,
            Suspicions = null,
        };

    private Sender SenderOf(string node) =>
        _senders.TryGetValue(node, out var known)
            ? known
            : _senders[node] = new Sender(node, Guid.NewGuid(), $"{node}:1");

    private void Greet(string node, string? silo) =>
        _liveness.Hear(new Heartbeat(SenderOf(node), Guid.Empty, silo, null, null, 0));

    /// <summary>Time passes while these silos greet, and the leader buries the silent ones.</summary>
    private void Pass(double seconds, params string[] heartbeat)
    {
        _liveness.Advance(TimeSpan.FromSeconds(seconds));
        foreach (var silo in heartbeat)
            Greet(silo[..1], silo);
        _table = _liveness.DeclareSilentDead(_table, default) ?? _table;
    }

    private VerdictKind Enter(string silo)
    {
        var (verdict, table) = _liveness.Enter(_table, new Entrance(SenderOf(silo[..1]), RowOf(silo)), default);
        _table = table ?? _table;
        return verdict.Kind;
    }

    private bool Write(string by, string silo, SiloStatus status)
    {
        var row = _table.Find(silo)!;
        var table = _liveness.Write(
            _table,
            new RowWrite(by, row with { Status = status }, $"{row.ETag}", $"{_table.ETag}")
        );
        _table = table ?? _table;
        return table is not null;
    }

    private List<string> Living() =>
        [
            .. _table
                .Silos.Where(row => row.Status != SiloStatus.Dead)
                .Select(row => row.Silo)
                .Order(StringComparer.Ordinal),
        ];
}
