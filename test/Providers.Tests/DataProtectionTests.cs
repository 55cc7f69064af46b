using System.Net;
using System.Security.Claims;
using GrainDb.Client;
using GrainDb.Client.Http;
using GrainDb.Server;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace GrainDb.Providers.Tests;

/// <summary>Two instances of a web application, which have nothing in common but the database.</summary>
public sealed class DataProtectionTests(Hosts hosts) : IDisposable
{
    private const int KeyRingUnreadable = 48;

    private readonly TemporaryDirectory _data = new();
    private readonly string _keyspace = $"keys-{NewName()}";
    private readonly int[] _siloPorts = [TestPorts.Take(), TestPorts.Take()];
    private readonly int[] _httpPorts = [TestPorts.Take(), TestPorts.Take()];

    [Fact]
    public Task Instances_share_a_session_and_a_login_over_HTTP_also_after_restarts() => ShareAsync(Way.Network);

    [Fact, OnlyInCi]
    public Task Silos_share_a_session_and_a_login_on_their_own_nodes_also_after_restarts() => ShareAsync(Way.OwnNode);

    [Fact]
    public async Task Only_one_instance_is_told_that_there_is_no_key()
    {
        using var client = new GrainDbClient(hosts.Connection);
        await using var first = ServicesOn(client);
        await using var second = ServicesOn(client);
        Assert.Empty(RepositoryOf(first).GetAllElements());

        var waiting = Task.Run(RepositoryOf(second).GetAllElements, Token);
        await Task.WhenAny(waiting, Task.Delay(TimeSpan.FromMilliseconds(300), Token)); // for a wrong answer
        RepositoryOf(first).StoreElement(new("key", "first"), "key");

        Assert.Equal("first", Assert.Single(await waiting).Value);
    }

    /// <summary>A creation needs a majority of the catalog, which a read of the keys does not.</summary>
    [Fact]
    public async Task Only_the_first_instance_asks_to_create_the_keyspace()
    {
        using var creations = new CreationCounter();
        var options = GrainDbClientOptions.Parse(hosts.Connection);
        using var client = new GrainDbClient(new Transport(options, creations, TimeProvider.System));
        await using var first = ServicesOn(client);
        await using var second = ServicesOn(client);
        RepositoryOf(first).StoreElement(new("key", "first"), "key");
        var byFirst = creations.Count;

        Assert.Equal("first", Assert.Single(RepositoryOf(second).GetAllElements()).Value);

        Assert.NotEqual(0, byFirst);
        Assert.Equal(byFirst, creations.Count);
    }

    public void Dispose() => _data.Dispose();

    private static IXmlRepository RepositoryOf(IServiceProvider services) =>
        services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

    private ServiceProvider ServicesOn(GrainDbClient client) =>
        new ServiceCollection()
            .AddKeyedSingleton("keys", client)
            .AddDataProtection()
            .PersistKeysToGrainDb(_keyspace, clientKey: "keys")
            .Services.BuildServiceProvider();

    private async Task ShareAsync(Way way)
    {
        using var browser = new HttpClient { Timeout = Hanging.Limit };
        for (var run = 0; run < 2; run++)
        {
            await using var first = Build(way, 0);
            await using var second = Build(way, 1);
            WebApplication[] both = [first, second];
            await Task.WhenAll(both.Select(app => Task.Run(() => app.StartAsync(Token), Token)));
            if (run == 0)
                await browser.GetStringAsync($"{first.Urls.Single()}/enter", Token);

            foreach (var app in both)
            {
                Assert.Equal("ada has tea", await browser.GetStringAsync($"{app.Urls.Single()}/basket", Token));
                Assert.Single(app.Services.GetRequiredService<IKeyManager>().GetAllKeys());
                Assert.Empty(app.Services.GetRequiredService<Logged>().Find(KeyRingUnreadable));
            }

            await second.StopAsync(Token);
            await first.StopAsync(Token);
        }
    }

    private WebApplication Build(Way way, int number)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Configuration["ConnectionStrings:db"] =
            way == Way.Network ? hosts.Connection : $"http://127.0.0.1:{_httpPorts[number]};Timeout=60";
        var services = builder.Services.AddRouting().AddSingleton<Logged>();
        services.AddSingleton<ILoggerProvider>(host => host.GetRequiredService<Logged>());
        var cacheClient = way == Way.Network ? null : "db"; // the client of a silo's own node has no eventual keyspaces
        _ = cacheClient is null ? services.AddGrainDbClient("db") : services.AddKeyedGrainDbClient(cacheClient);
        services.AddGrainDbCache(cache => (cache.ClientKey, cache.Timeout) = (cacheClient, TimeSpan.FromSeconds(60)));
        services.AddSession().AddAuthentication().AddCookie();

        // As in a new container. Otherwise both would share the keys in the home directory.
        services.AddDataProtection().PersistKeysToFileSystem(new(_data[NewName()])).PersistKeysToGrainDb(_keyspace);
        if (way == Way.OwnNode)
        {
            builder.UseOrleans(silo =>
                silo.UseLocalhostClustering(_siloPorts[number], gatewayPort: 0, new(IPAddress.Loopback, _siloPorts[0]))
                    .AddGrainDb(node =>
                    {
                        node.Node = $"n{number}";
                        node.DataDirectory = _data[node.Node];
                        node.Bootstrap = ["n0"];
                        node.HttpPort = _httpPorts[number];
                        node.Timeout = TimeSpan.FromSeconds(60);
                    })
            );
        }

        var app = builder.Build();
        app.UseSession().UseAuthentication();
        app.MapGet("/enter", context =>
        {
            context.Session.SetString("basket", "tea");
            return context.SignInAsync(new(new ClaimsIdentity([new Claim(ClaimTypes.Name, "ada")], "password")));
        });
        app.MapGet("/basket", context =>
            context.Response.WriteAsync(
                $"{context.User.Identity?.Name} has {context.Session.GetString("basket")}",
                context.RequestAborted
            )
        );
        return app;
    }

    private sealed class CreationCounter() : DelegatingHandler(new SocketsHttpHandler())
    {
        public int Count { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            var path = request.RequestUri!.AbsolutePath;
            if (request.Method == HttpMethod.Put && path.StartsWith("/v1/keyspaces/", StringComparison.Ordinal))
                Count++;
            return base.SendAsync(request, cancellationToken);
        }
    }
}
