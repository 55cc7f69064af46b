using GrainDb.Client;
using GrainDb.Engine.Storage;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace GrainDb.Server.Tests;

public sealed class StartTests
{
    [Theory]
    [InlineData("Node=../b", "Node is '../b'")]
    [InlineData("DataDirectory= ", "DataDirectory is empty")]
    [InlineData("Bootstrap:3=d", "Bootstrap is 'a,b,c,d'")]
    [InlineData("Bootstrap:2=a", "Bootstrap is 'a,b,a'")]
    [InlineData("Bootstrap:2=c,d", "Bootstrap has 'c,d'")]
    [InlineData("Weight=NaN", "Weight is NaN")]
    [InlineData("HttpPort=0", "HttpPort is 0")]
    [InlineData("Timeout=10", "Timeout is 10.00:00:00")]
    public void A_wrong_setting_is_named_with_its_value(string setting, string message)
    {
        var settings = new ConfigurationBuilder()
            .AddCommandLine([
                "Node=a",
                "DataDirectory=data",
                "Bootstrap:0=a",
                "Bootstrap:1=b",
                "Bootstrap:2=c",
                setting,
            ])
            .Build();

        var refusal = Assert.Throws<ArgumentException>(() =>
            new ServiceCollection().AddOrleans(silo => silo.AddGrainDb(settings.Bind))
        );

        Assert.StartsWith(message, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_the_other_bootstrap_nodes_the_silo_starts_and_calls_fail_without_effect()
    {
        await using var silo = new UserSilo
        {
            Configure = options =>
                (options.Bootstrap, options.Timeout) = (["a", "b", "c"], TimeSpan.FromMilliseconds(1)),
            After = services => services.AddHealthChecks().AddGrainDb(),
        };
        await silo.InitializeAsync();

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            silo.Db.Keyspace("default").DeleteAsync("k", TestContext.Current.CancellationToken)
        );

        Assert.Equal(("unavailable", Outcome.NotApplied), (refusal.Code, refusal.Outcome));
        Assert.StartsWith("the node is not ready: ", refusal.Message, StringComparison.Ordinal);
        var repetition = new TransactionRequest { IdempotencyKey = "sent before", IsRepetition = true };
        var doubt = await Assert.ThrowsAsync<GrainDbException>(() =>
            silo.Db.TransactAsync(
                repetition.Delete(silo.Db.Keyspace("default"), "k"),
                TestContext.Current.CancellationToken
            )
        );
        Assert.Equal(("unavailable", Outcome.Unknown), (doubt.Code, doubt.Outcome));
        var report = await silo.Get<HealthCheckService>().CheckHealthAsync(TestContext.Current.CancellationToken);
        Assert.Equal(HealthStatus.Unhealthy, report.Entries["graindb"].Status);
    }

    [Fact, OnlyInCi]
    public async Task A_silo_with_the_name_of_a_running_one_does_not_start()
    {
        await using var first = new UserSilo { Configure = options => options.Bootstrap = ["a", "b", "c"] };
        await first.InitializeAsync();
        await using var second = new UserSilo { Primary = first, Configure = first.Configure };

        var refusal = await Assert.ThrowsAsync<NodeStartException>(async () => await second.InitializeAsync());

        Assert.StartsWith(
            $"node a at 127.0.0.1:{first.Port} is already running",
            refusal.Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_silo_with_a_second_plain_client_does_not_start_and_names_the_keyed_registration(bool isFirst)
    {
        Action<IServiceCollection> add = services => services.AddGrainDbClient(UserSilo.OverHttp);
        await using var silo = isFirst ? new UserSilo { Before = add } : new UserSilo { After = add };

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(async () => await silo.InitializeAsync());

        Assert.Contains("AddKeyedGrainDbClient", refusal.Message, StringComparison.Ordinal);
    }
}
