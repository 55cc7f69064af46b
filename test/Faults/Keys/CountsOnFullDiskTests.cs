using System.Net;
using GrainDb.Client;
using GrainDb.Faults.Recording;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Keys;

/// <summary>A count, a bundle and a deletion by range on a full disk, and what is left of them after a kill.</summary>
public sealed class CountsOnFullDiskTests
{
    private const int Keys = 10;

    [LongFact]
    public async Task Counts_go_on_and_deletions_and_bundles_say_what_became_of_them()
    {
        var token = TestContext.Current.CancellationToken;
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        using var directory = new TemporaryDirectory();
        using var disk = SmallDisk.Mount(directory["data"], megabytes: 256);
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        using var http = ClientPatience.Unhurried.NewHttpClient();
        http.BaseAddress = new(url);
        using var client = new GrainDbClient($"{url};Timeout=60");
        using var hasty = new GrainDbClient($"{url};Timeout=2");
        var keys = client.Keyspace("default");
        List<int> statuses;
        Outcome deletion;
        await using (var server = await StartAsync())
        {
            await keys.PutManyAsync(
                Enumerable.Range(0, Keys).Select(key => ((Key)$"old/{key}", (Blob)"")),
                null,
                token
            );
            disk.Fill();

            // Logs have space ahead, which ever smaller values use up.
            for (var bytes = 512 * 1024; bytes > 0; bytes /= 8)
            {
                var value = new byte[bytes];
                await Assert.ThrowsAsync<GrainDbException>(async () =>
                {
                    while (true)
                        await hasty.Keyspace("default").PutAsync("filler", value, null, token);
                });
            }

            Assert.Equal(Keys, await keys.CountAsync(KeyRange.Prefix("old/"), token));
            using var bundle = BundleText.Post(
                "GET /v1/kv/default/old/0\n",
                "PUT /v1/kv/default/new\nGrainDb-Timeout:2s\n"
            );
            using var answer = await http.SendAsync(bundle, token);
            statuses = await BundleText.StatusesAsync(answer);
            var failed = await Record.ExceptionAsync(() =>
                hasty.Keyspace("default").DeleteRangeAsync(KeyRange.Prefix("old/"), token)
            );
            deletion = failed is null ? Outcome.Applied : Assert.IsType<GrainDbException>(failed).Outcome;
        }

        disk.Free();
        await using var again = await StartAsync();

        var (isPut, left) = (
            await keys.ExistsAsync("new", token),
            await keys.CountAsync(KeyRange.Prefix("old/"), token)
        );
        Report.Say($"the bundle's put got {statuses[1]}, and the deletion was {deletion}");
        Assert.Equal(200, statuses[0]);
        Assert.True(
            (statuses[1], isPut) is (201, true) or (503, false) or (504, _),
            $"{statuses[1]}, and stored: {isPut}"
        );
        Assert.True(
            (deletion, left) is (Outcome.Applied, 0) or (Outcome.NotApplied, Keys) or (Outcome.Unknown, 0 or Keys),
            $"{deletion}, and {left} keys are left"
        );

        async Task<GrainDbProcess> StartAsync()
        {
            var server = GrainDbProcess.Start(directory.Path, "--nodes", "1", "--data", disk.Directory, "--http", url);
            await server.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, token);
            return server;
        }
    }
}
