using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Sagas;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Steps;

/// <summary>How silos register steps, and what one does that lacks a step.</summary>
public sealed class StepDeploymentTests
{
    private const string Definition = """
        {"steps":[{"name":"pay","service":"bank","action":"charge","compensation":"refund","waitFor":"go",
          "retry":{"firstPause":"50ms","longestPause":"200ms","forwardAttempts":1000}}]}
        """;

    private const string Input = """{"account":"a","amount":5}""";

    private const string Missing = "step 'pay': node node1 has no action 'charge' of service 'bank'";

    private Action<ISiloBuilder> _version = new Bank().AddTo;

    [LongFact]
    public async Task A_silo_that_lacks_a_step_or_its_service_names_it_and_the_saga_waits_for_the_next_version()
    {
        await using var cluster = await StartAsync();
        var sagas = new SagaClient(cluster);
        await sagas.DefineAsync("pay", Definition);
        foreach (var id in new[] { "no-action", "no-service", "skipped" })
            Assert.Null((await sagas.StartAsync(0, id, "pay", Input)).Failure);

        await DeployAsync(cluster, silo => silo.AddSagaStep<Bank.Approve>("bank", "approve"));
        await SignalAndFailAsync(cluster, "no-action");
        await DeployAsync(cluster, _ => { });
        await SignalAndFailAsync(cluster, "no-service");
        await SignalAndFailAsync(cluster, "skipped");

        // Other silos could still have the step, so this one keeps the step's records all the same.
        Assert.Null((await sagas.ActAsync(0, "skipped", SagaCommandKind.Skip, "pay")).Failure);
        await sagas.EndAsync(0, "skipped");
        Assert.True((await cluster.GetAsync(0, "system.calls", "effect/skipped/pay/do")).Found);
        await cluster.UntilAsync(async () =>
        {
            var sweep = cluster.Service<SagaSweep>(0);
            foreach (var step in sweep.StepsAt(DateTimeOffset.UtcNow.AddHours(2), TimeSpan.FromHours(1)))
                await step.TryRunAsync(TestContext.Current.CancellationToken);
            return await cluster.GetAsync(0, "system.calls", "effect/skipped/pay/do")
                is { Failure: null, Found: false };
        });

        await DeployAsync(cluster, new Bank().AddTo);
        foreach (var id in new[] { "no-action", "no-service" })
            Assert.Equal("completed", (await sagas.EndAsync(0, id)).Summary.Status);
    }

    [Fact, OnlyInCi]
    public async Task An_action_that_has_changed_its_kind_is_not_called_and_its_saga_says_why()
    {
        await using var cluster = await StartAsync();
        var sagas = new SagaClient(cluster);
        await sagas.DefineAsync("pay", Definition);
        foreach (var id in new[] { "before", "after" })
            Assert.Null((await sagas.StartAsync(0, id, "pay", Input)).Failure);
        Assert.Null((await sagas.ActAsync(0, "before", SagaCommandKind.Signal, "go", "true")).Failure);
        Assert.Equal("completed", (await sagas.EndAsync(0, "before")).Summary.Status);

        await DeployAsync(cluster, silo => silo.AddSagaStep<ExternalCharge>("bank", "charge", "refund"));
        Assert.Null((await sagas.ActAsync(0, "after", SagaCommandKind.Signal, "go", "true")).Failure);

        var saga = await sagas.UntilAsync(0, "after", "stuckForward");
        Assert.Contains("has been transactional", saga.Summary.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a b", "approve", null, "the service is 'a b'")]
    [InlineData("shop", "", null, "the action is ''")]
    [InlineData("shop", "approve", "a/b", "the compensation is 'a/b'")]
    [InlineData("shop", "approve", "revoke", "must override UndoAsync")]
    [InlineData("inventory", "approve", null, "is built in")]
    [InlineData("bank", "charge", null, "already belongs to Charge")]
    public void A_wrong_registration_is_refused(string service, string action, string? compensation, string message)
    {
        var silo = new BareSilo().AddSagaStep<Bank.Charge>("bank", "charge", "refund");

        var refused = Assert.Throws<ArgumentException>(() =>
            silo.AddSagaStep<Bank.Approve>(service, action, compensation)
        );

        Assert.Contains(message, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_does_not_start_if_a_step_has_the_name_of_an_HTTP_service()
    {
        var http = new HttpServiceOptions(
            "bank",
            new Uri("http://127.0.0.1:1/never-called"),
            new Dictionary<string, string?> { ["charge"] = null }
        );
        _version = silo =>
            silo.AddSagaStep<Bank.Approve>("bank", "approve")
                .AddGrainDb(options =>
                    options.ConfigureNode = (node, _) => node.SagaHttp = SagaHttpOptions.None with { Services = [http] }
                );

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(StartAsync);

        Assert.StartsWith("two saga services have the name 'bank'", refused.Message, StringComparison.Ordinal);
    }

    private static async Task SignalAndFailAsync(GrainDbCluster cluster, string id)
    {
        var sagas = new SagaClient(cluster);
        Assert.Null((await sagas.ActAsync(0, id, SagaCommandKind.Signal, "go", "true")).Failure);
        await cluster.UntilAsync(async () => (await sagas.FindAsync(0, id)).Steps[0].FailedAttempts > 1);
        var saga = await sagas.UntilAsync(0, id, "waiting");
        Assert.Contains(Missing, saga.Summary.Reason, StringComparison.Ordinal);
    }

    private Task<GrainDbCluster> StartAsync() =>
        GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Nodes = 1,
                Patience = Hanging.Limit,
                ConfigureNode = silo => _version(silo),
            }
        );

    private async Task DeployAsync(GrainDbCluster cluster, Action<ISiloBuilder> version)
    {
        _version = version;
        await cluster.KillAsync(cluster.Nodes[0]);
        await cluster.RestartAsync(cluster.Nodes[0]);
    }

    private sealed class ExternalCharge : ExternalStep<JsonElement, int>
    {
        public override Task<int> DoAsync(JsonElement input, StepContext context) => Task.FromResult(1);

        public override Task UndoAsync(JsonElement input, StepContext context) => Task.CompletedTask;
    }

    private sealed class BareSilo : ISiloBuilder
    {
        public IServiceCollection Services { get; } = new ServiceCollection();

        public Microsoft.Extensions.Configuration.IConfiguration Configuration => throw new NotSupportedException();
    }
}
