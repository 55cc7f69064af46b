using GrainDb.Membership;
using GrainDb.Membership.Files;
using GrainDb.Membership.Wire;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>
/// A node has moved to 127.0.0.2, and its name, <c>localhost</c>, still stands for 127.0.0.1.
/// </summary>
[OnlyInCi]
public sealed class StaleNameTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_tells_the_address_behind_its_name()
    {
        await using var members = new Members();
        var a = await members.JoinAsync("a");

        await members.StartAsync("b", a, advertise: "localhost");

        await Members.UntilAsync(() => a.Directory.Addresses is [{ Bound: null }, { Bound: "127.0.0.1" }]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_node_is_reached_at_its_bound_address(bool isOldAddressTaken)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs a second loopback address");
        await using var members = new Members();
        var port = TestPorts.Take();
        var a = await members.StartAsync("a", port: isOldAddressTaken ? port : null);
        await members.StartAsync("c", a, port: port, advertise: "127.0.0.2");

        Assert.Equal("c", await HeartbeatAsync(a, new("c", $"localhost:{port}", 1, Bound: "127.0.0.2")));
    }

    [Fact]
    public async Task An_outdated_bound_address_does_not_hide_a_name_that_is_right()
    {
        await using var members = new Members();
        var port = TestPorts.Take();
        var a = await members.StartAsync("a", port: port);

        Assert.Equal("a", await HeartbeatAsync(a, new("a", $"localhost:{port}", 1, Bound: "127.0.0.2")));
    }

    /// <summary>The book expects another node at the address of the seed.</summary>
    [Fact]
    public async Task A_seed_is_greeted_whichever_node_has_its_host_now()
    {
        await using var members = new Members();
        var a = await members.JoinAsync("a", advertise: "localhost");
        var b = await members.JoinAsync("b", a);
        await members.StopAsync(b);
        b.Directory.Addresses = [new("gone", a.Self.Address, 1, Bound: "127.0.0.1")];

        b = await members.StartAsync("b", a);

        await Members.UntilAsync(() => b.Link.IsLeaderKnown);
    }

    /// <summary>Returns the node that answers. A call has only seconds, so it is repeated.</summary>
    private static async Task<string> HeartbeatAsync(GroupMember from, NodeAddress to)
    {
        var book = new AddressBook(new("x", "x:1", 1), [to]);
        using var client = ClusterClient.Of(from.Trust, () => from.Certificate, book);
        using var limit = new CancellationTokenSource(Hanging.Limit);
        var heartbeat = new Heartbeat(from.Self, Replica: null, Silo: null, KnownVersion: null, Addresses: null, 0);
        while (true)
        {
            var (answer, problem) = await client.TryAsync(to.Address, Calls.Heartbeat, heartbeat, Token);
            if (answer is not null)
                return answer.Sender.Node;
            Assert.False(limit.IsCancellationRequested, problem);
        }
    }
}
