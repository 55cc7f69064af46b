using GrainDb.Faults.Recording;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Regions;

/// <summary>
/// All nodes of one region after the other get SIGKILL, under transfers between accounts at home in different regions.
/// </summary>
public sealed class KilledRegionsTests
{
    private const int Clients = 16;

    /// <summary>The accounts and lists lie under the prefixes <c>0/</c> to <c>5/</c>.</summary>
    private const string Homes = """
        {"regions":{"home":"eu","rules":[
          {"prefix":"1/","home":"us"},{"prefix":"2/","home":"ap"},
          {"prefix":"4/","home":"us","survive":"region"},{"prefix":"5/","home":"ap","readers":["eu"]}]}}
        """;

    private static readonly TimeSpan BetweenKills = TimeSpan.FromSeconds(FaultRun.Duration is null ? 0 : 30);
    private static readonly TimeSpan WritesAgainWithin = TimeSpan.FromSeconds(5);

    /// <summary>Of a client between two requests. Three starting nodes need most of two cores.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    [LongFact]
    public async Task No_money_is_made_and_no_anomaly_is_seen()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var keys = new WorkloadOptions
        {
            Clients = 3,
            Prefixes = [RegionRun.InEu, RegionRun.InUs, RegionRun.Everywhere],
            LongestPause = LongestPause,
        };
        await using var regions = await RegionRun.StartAsync(RegionRun.NewNetwork(), keys);
        var run = regions.Run;
        await using var transactions = await TransactionRun.StartAsync(
            run,
            Clients,
            new ClientPatience(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(10)),
            Homes,
            cancellationToken
        );

        foreach (var round in run.Rounds(1))
        {
            var (began, region) = (run.History.Now, RegionRun.Names[round % RegionRun.Names.Count]);
            await transactions.GoesOnAsync();
            var fault = run.History.Now;
            await Task.WhenAll(regions.In(region).Select(node => node.KillAsync(cancellationToken)));
            var usual = transactions.PauseUpTo(LongestPause);
            await run.WritesAgainAsync(
                $"{region} is killed, survive: region",
                fault,
                regions.Outside(region),
                WritesAgainWithin,
                [RegionRun.Everywhere]
            );

            foreach (var node in regions.In(region))
                node.Start();
            await run.Cluster.ReadyAsync(cancellationToken);
            await run.WritesAgainAsync(
                $"{region} is killed and started",
                fault,
                regions.In(region),
                Hanging.Limit,
                keys.Prefixes
            );
            transactions.PauseUpTo(usual);
            if (began + BetweenKills - run.History.Now is { Ticks: > 0 } rest)
                await run.LoadAsync(rest);
        }

        await transactions.GoesOnAsync();
        await transactions.FinishAsync(cancellationToken);
        await run.FinishAsync(RegionRun.Unreachable);
    }
}
