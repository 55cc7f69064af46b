using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Cluster.Tests.Placement;

/// <summary>
/// A call for a range arrives at n4, the only node of its Orleans cluster. In the view of n4, the range is on n1, n2
/// and n3.
/// </summary>
public sealed class RangePlacementTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_that_is_called_for_a_range_learns_that_the_range_has_moved_to_it()
    {
        var called = await StartAsync();
        called.Meta.MoveLeft("n4");

        Assert.Equal(called.Live.Find("n4"), await PlaceAsync(called));
    }

    [Fact]
    public async Task A_request_waits_while_the_called_node_cannot_learn_of_the_move()
    {
        var (caller, called) = (await StartAsync(), await StartAsync());
        called.Meta.MoveLeft("n4");
        var began = caller.Time.GetTimestamp();

        var request = caller.Calls.RunAsync<Failure?>(
            RequestKind.Step,
            async _ =>
            {
                called.Meta.Electing = caller.Time.GetElapsedTime(began) < TimeSpan.FromSeconds(3) ? 1 : 0;
                await PlaceAsync(called);
                return null;
            },
            TimeSpan.FromMinutes(1),
            Token
        );

        Assert.Null(await caller.PassTimeAsync(request.AsTask(), stepMs: 10));
        Assert.True(called.Meta.Refusals > 0);
    }

    [Fact]
    public async Task A_range_whose_nodes_are_all_down_is_not_elsewhere()
    {
        var called = await StartAsync("n1", "n2", "n3");

        var refusal = await Assert.ThrowsAsync<PlacementUnavailableException>(() => PlaceAsync(called));

        Assert.Equal((false, "no node of range 5 is up (n1, n2, n3)"), (refusal.IsElsewhere, refusal.Message));
    }

    [Fact]
    public async Task A_placement_does_not_wait_long_for_a_silent_meta_range()
    {
        var called = await StartAsync();
        called.Meta.IsSilent = true;

        var placing = PlaceAsync(called);
        called.Time.Advance(TimeSpan.FromMilliseconds(200));

        Assert.True(
            (
                await Assert.ThrowsAsync<PlacementUnavailableException>(() => placing.WaitAsync(Hanging.Limit, Token))
            ).IsElsewhere
        );
    }

    private static async Task<FakeRanges> StartAsync(params string[] down)
    {
        var node = new FakeRanges("n4", down);
        await node.Cache.RefreshAsync(Token);
        return node;
    }

    private static Task<SiloAddress> PlaceAsync(FakeRanges node) =>
        new RingPlacementDirector(node.Live, node.Health, node.Cache).PlaceAsync(
            FakeRanges.Left,
            [node.Live.Find("n4")!]
        );
}
