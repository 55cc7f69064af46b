using GrainDb.Engine.Leases;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Tests;

/// <summary>The way of requests and outcomes under faults, and proof that each property notices its error.</summary>
public sealed class RequestTests
{
    [Fact]
    public void The_first_seed_keeps_all_promises() => Assert.Null(RequestRun.One(1, Trace.None));

    [Fact, OnlyInCi]
    public void No_seed_breaks_a_promise() =>
        Assert.Empty(
            Enumerable
                .Range(Effort.FirstSeed, Effort.Of(RequestRun.Kinds, 150))
                .Append(22) // all clocks jump after a commit whose answer is lost
                .AsParallel()
                .Select(seed => RequestRun.One(seed, Trace.None) is { } broken ? $"seed {seed} {broken}" : null)
                .OfType<string>()
                .ToList()
        );

    [LongTheory]
    [InlineData(nameof(RoutingFaults.AssumeAllAsked), 7, "found Aborted")]
    [InlineData(nameof(RoutingFaults.SearchOldRanges), 13, "rolled back", false)]
    [InlineData(nameof(RoutingFaults.TrustExpiry), 22, "has passed", false)]
    [InlineData(nameof(RoutingFaults.RepeatWithoutId), 102, "is there twice", false)]
    [InlineData(nameof(RoutingFaults.FollowOneHalf), 17, "it has not given")]
    [InlineData(nameof(CoordinatorFaults.TrustOwnClock), 36, "linearizability")]
    [InlineData(nameof(LeaseFaults.FirstLeaderReaps), 33, "the end of all leased keys")]
    [InlineData(nameof(ParticipantFaults.DoAgain), 1, "takes effect twice")]
    [InlineData(nameof(ParticipantFaults.DoAfterUndo), 17, "outlives its undo")]
    [InlineData(nameof(ParticipantFaults.ForgetUnknown), 42, "all calls deny")]
    public void An_error_breaks_its_property(string error, int seed, string property, bool hasClients = true)
    {
        Type[] lists =
        [
            typeof(RoutingFaults),
            typeof(CoordinatorFaults),
            typeof(LeaseFaults),
            typeof(ParticipantFaults),
        ];
        var list = lists.Single(each => DeliberateErrors.NamesIn(each).Contains(error));
        using var made = DeliberateErrors.Make(list, error);
        SeedSearch.Notices(
            error,
            seed,
            each =>
                RequestRun
                    .One(each, Trace.None, hasClients, racesLimits: false)
                    ?.Contains(property, StringComparison.Ordinal) == true,
            step: RequestRun.Kinds
        );
    }

    [Fact, OnlyInCi]
    public void A_seed_says_everything() => Assert.Equal(TraceOf(1), TraceOf(1));

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        RequestRun.One(seed, new Trace(lines));
        return lines.ToString();
    }
}
