using GrainDb.Membership;
using GrainDb.Membership.Files;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>
/// The group keeps its value while nodes stop, move and lose their files. The token of <c>init</c> stands for the
/// value.
/// </summary>
public sealed class GroupTests
{
    [Fact, OnlyInCi]
    public async Task It_outlives_its_founder_who_returns_with_an_empty_disk_as_an_ordinary_node()
    {
        await using var members = new Members();
        var (a, b, c) = await members.ThreeVotersAsync();
        await members.StopAsync(a);
        Directory.Delete(Path.Combine(members.Data, "a"), recursive: true);

        a = await members.JoinAsync("a", c);

        Assert.Null(a.Directory.FirstKey);
        await Members.AllVoteAsync(a, b, c);
        await members.StopAsync(b);
        await HasValueAsync(a);
    }

    [LongFact]
    public async Task All_nodes_move_and_find_each_other_through_one_address()
    {
        await using var members = new Members();
        var (a, b, c) = await members.ThreeVotersAsync();
        await members.StopAsync(a, b, c);

        a = await members.StartAsync("a", tokenFile: "");
        b = await members.StartAsync("b", a, tokenFile: "");
        c = await members.StartAsync("c", a, tokenFile: "");
        await Task.WhenAll(b.JoinAsync(), c.JoinAsync());
        await Members.UntilAsync(() =>
            new[] { b, c }.All(member =>
                member
                    .Directory.Addresses!.Select(entry => entry.Address)
                    .SequenceEqual([a.Self.Address, b.Self.Address, c.Self.Address])
            )
        );

        await members.StopAsync(a);
        await HasValueAsync(b);
    }

    [LongFact]
    public async Task A_replica_that_lost_files_does_not_vote_under_its_old_id()
    {
        await using var members = new Members();
        var (a, b, c) = await members.ThreeVotersAsync();
        var old = b.Replica.Value!.Replica;
        await members.StopAsync(b);
        Array.ForEach(Directory.GetFiles(b.Directory.ReplicaPath), File.Delete);

        b = await members.JoinAsync("b");

        Assert.NotEqual(old, b.Replica.Value!.Replica);
        await Members.AllVoteAsync(a, b, c);
    }

    [Theory]
    [InlineData("data/a")]
    [InlineData("data/a/cluster/replica")]
    public async Task A_replica_whose_directory_is_away_waits_for_it_and_keeps_its_id(string away)
    {
        await using var members = new Members();
        var (directory, time) = (new ClusterDirectory(members["data/a/cluster"]), new FakeTimeProvider());
        directory.Create();
        await using var replica = new GroupReplica(
            "a",
            directory,
            addresses: null!,
            transport: null!,
            Hanging.Limit,
            time,
            NullLogger.Instance
        );
        await ReopenAsync();
        var id = replica.Value!.Replica;
        await replica.DisposeAsync();

        Directory.Move(members[away], members["away"]);
        await Assert.ThrowsAnyAsync<IOException>(ReopenAsync);
        Directory.Move(members["away"], members[away]);
        await ReopenAsync();

        Assert.Equal(id, replica.Value.Replica);

        Task ReopenAsync()
        {
            time.Advance(TimeSpan.FromMinutes(1));
            return replica.TickAsync(isLeaderKnown: true, _ => null);
        }
    }

    [Fact]
    public void The_right_to_found_a_group_does_not_count_as_deleted_while_its_directory_is_away()
    {
        using var data = new TemporaryDirectory();

        Assert.ThrowsAny<IOException>(() => new ClusterDirectory(data["away"]).Founding = null);
    }

    [LongFact]
    public async Task A_removed_node_gives_its_vote_to_another()
    {
        await using var members = new Members();
        var (a, b, c) = await members.ThreeVotersAsync();
        var d = await members.JoinAsync("d", a);

        members.Removed = "a";

        await Members.AllVoteAsync(b, c, d);
        await members.StopAsync(a, b);
        await HasValueAsync(d);
    }

    [LongFact]
    public async Task A_second_process_of_a_name_is_refused_with_the_address_of_the_first()
    {
        await using var members = new Members();
        var a = await members.JoinAsync("a");
        await Members.UntilAsync(() => a.Link.IsLeaderKnown);

        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() =>
            members.StartAsync("a", a, data: members["second"])
        );
        Assert.StartsWith($"node a at {a.Self.Address} is already running", refusal.Message, StringComparison.Ordinal);

        Directory.CreateDirectory(members["copy/a/cluster"]);
        foreach (var file in (string[])["ca.pem", "node.pem", "addresses.json"])
            File.Copy(Path.Combine(a.Directory.Path, file), members[$"copy/a/cluster/{file}"]);
        refusal = await Assert.ThrowsAsync<StartRefusedException>(() => members.StartAsync("a", data: members["copy"]));
        Assert.StartsWith($"node a at {a.Self.Address} is already running", refusal.Message, StringComparison.Ordinal);
    }

    private static async Task HasValueAsync(GroupMember member) =>
        Assert.Equal(
            "first",
            Assert.Single(await Members.AskAsync(member, Calls.Tokens, new TokenChange(null, null))).Name
        );
}
