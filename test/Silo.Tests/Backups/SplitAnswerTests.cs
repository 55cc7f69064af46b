using System.Net;
using GrainDb.Silo.Hosting;
using GrainDb.Silo.Tests.Servers;
using GrainDb.Support.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>
/// The AWS SDK parses an answer with blocking reads. Here the rest of each answer comes only after the node has served
/// a get, so a node that waits on its one socket thread never receives it.
/// </summary>
public sealed class SplitAnswerTests
{
    private const string Credentials = $$"""
        {"AccessKeyId":"{{S3Server.KeyId}}","SecretAccessKey":"{{ServerProcess.Password}}",
         "Expiration":"2999-01-01T00:00:00Z"}
        """;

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
        var served = 0;
        await using var store = await BucketServer.StartAnyAsync(Effort.FirstSeed);
        store.Relay.BetweenHalves = ServeAsync;
        await using var keys = await StartKeysAsync(async context =>
        {
            context.Response.ContentLength = Credentials.Length;
            foreach (var piece in new[] { Credentials[..30], Credentials[30..] })
            {
                await ServeAsync();
                await context.Response.WriteAsync(piece, context.RequestAborted);
            }
        });
        await using var node = StartNode(directory.Path, url, store, keys.Urls.Single(), isSwitchSet);
        await node.AnswersAsync($"{url}/v1/keyspaces/default", HttpStatusCode.OK, Token);

        http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        var piecesOfKeys = store is S3Server ? 2 : 0;

        // The SDK stays in the pool if an answer is there before it waits, as can happen while its code is cold.
        for (var lists = 1; lists <= 20; lists++)
        {
            using var list = await http.GetAsync(new Uri($"{url}/v1/admin/backups"), Token);

            Assert.True(list.IsSuccessStatusCode, await list.Content.ReadAsStringAsync(Token));
            Assert.InRange(Volatile.Read(ref served), piecesOfKeys + lists, int.MaxValue);
        }

        async Task ServeAsync()
        {
            (await http.GetAsync(new Uri($"{url}/v1/kv/default/k"), Token)).Dispose();
            Interlocked.Increment(ref served);
        }
    }

    /// <summary>It inherits no variable and no profile, so each SDK asks only these two addresses.</summary>
    private static GrainDbProcess StartNode(
        string directory,
        string url,
        BucketServer store,
        string keys,
        bool isSwitchSet
    ) =>
        GrainDbProcess.StartThrough(
            [
                "env",
                "-i",
                $"DOTNET_ROOT={Environment.GetEnvironmentVariable("DOTNET_ROOT")}",
                $"HOME={directory}",
                "AWS_EC2_METADATA_DISABLED=true",
                $"AWS_CONTAINER_CREDENTIALS_FULL_URI={keys}/credentials",
                $"AZURE_STORAGE_CONNECTION_STRING={AzuriteServer.ConnectionStringOf(store.Relay.Endpoint)}",
                $"{SocketThreads.Count}=1",
                .. isSwitchSet ? [$"{SocketThreads.Switch}=1"] : Array.Empty<string>(),
                GrainDbProcess.Binary,
            ],
            directory,
            new Dictionary<string, string>(),
            "--nodes=1",
            $"--http={url}",
            $"--backups={store.Place}",
            $"--s3-endpoint={store.Relay.Endpoint}"
        );

    /// <summary>Gives the store's keys, as the host of a container does.</summary>
    private static async Task<WebApplication> StartKeysAsync(RequestDelegate answer)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var server = builder.Build();
        server.Run(answer);
        await server.StartAsync(Token);
        return server;
    }
}
