using System.Collections.Concurrent;
using System.Net;
using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>
/// The AWS SDK parses an answer with blocking reads. Here the rest of each answer comes only after the node has served
/// a get, so a node that waits on its one socket thread never receives it.
/// </summary>
public sealed class SplitAnswerTests
{
    private const string Credentials = """
        {"AccessKeyId":"TESTKEYID","SecretAccessKey":"secret","Token":"token","Expiration":"2999-01-01T00:00:00Z"}
        """;

    private const string Listing = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_serves_between_the_two_pieces_of_an_answer(bool isSwitchSet)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems complete no socket inline");
        using var directory = new TemporaryDirectory();
        using var http = new HttpClient { Timeout = Hanging.Limit };
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        var asked = new ConcurrentQueue<string>();
        await using var store = await StartStoreAsync(async context =>
        {
            asked.Enqueue(context.Request.Path);
            var answer = context.Request.Path == "/credentials" ? Credentials : Listing;
            context.Response.ContentLength = answer.Length;
            foreach (var piece in new[] { answer[..30], answer[30..] })
            {
                (await http.GetAsync(new Uri($"{url}/v1/kv/default/k"), context.RequestAborted)).Dispose();
                await context.Response.WriteAsync(piece, context.RequestAborted);
            }
        });
        await using var node = StartNode(directory.Path, url, store.Urls.Single(), isSwitchSet);
        await node.AnswersAsync($"{url}/v1/keyspaces/default", HttpStatusCode.OK, Token);

        http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");

        // The SDK stays in the pool if an answer is there before it waits, as can happen while its code is cold.
        for (var lists = 1; lists <= 20; lists++)
        {
            using var list = await http.GetAsync(new Uri($"{url}/v1/admin/backups"), Token);

            Assert.True(list.IsSuccessStatusCode, await list.Content.ReadAsStringAsync(Token));
            Assert.Equal(["/credentials", .. Enumerable.Repeat("/bucket/", lists)], asked);
        }
    }

    /// <summary>It inherits no variable and no profile of AWS, so the SDK asks no address but the store's.</summary>
    private static GrainDbProcess StartNode(string directory, string url, string store, bool isSwitchSet) =>
        GrainDbProcess.StartThrough(
            [
                "env",
                "-i",
                $"DOTNET_ROOT={Environment.GetEnvironmentVariable("DOTNET_ROOT")}",
                $"HOME={directory}",
                "AWS_EC2_METADATA_DISABLED=true",
                $"AWS_CONTAINER_CREDENTIALS_FULL_URI={store}/credentials",
                $"{SocketThreads.Count}=1",
                .. isSwitchSet ? [$"{SocketThreads.Switch}=1"] : Array.Empty<string>(),
                GrainDbProcess.Binary,
            ],
            directory,
            new Dictionary<string, string>(),
            "--nodes=1",
            $"--http={url}",
            "--backups=s3://bucket/shop",
            $"--s3-endpoint={store}"
        );

    private static async Task<WebApplication> StartStoreAsync(RequestDelegate answer)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var store = builder.Build();
        store.Run(answer);
        await store.StartAsync(Token);
        return store;
    }
}
