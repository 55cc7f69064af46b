using System.Text.Json;
using GrainDb.Cluster.Tests.Sagas;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Steps;

/// <summary>
/// Sagas start in waves, and a silo is killed in each. It dies with a charge or a refund that has committed and is not
/// answered yet, and with the wave's other sagas wherever they are.
/// </summary>
public sealed class StepsUnderKillsTests
{
    private const int Accounts = 10;

    private const int Waves = 8;
    private const int SagasPerWave = 30;

    private volatile Trap _trap = new("");

    [LongFact]
    public async Task Each_effect_is_there_once_or_undone_once()
    {
        await using var nodes = new BankNodes { ConfigureNode = AddTrap };
        await nodes.InitializeAsync();
        var (cluster, sagas) = (nodes.Cluster, new SagaClient(nodes.Cluster));
        var payments = Enumerable
            .Range(0, Waves * SagasPerWave)
            .Select(number =>
                (Id: $"pay-{number}", Input: new Payment($"a{number % Accounts}", number + 1, number % 3 > 0))
            )
            .ToList();

        foreach (var (wave, together) in payments.Chunk(SagasPerWave).Index())
        {
            _trap = new Trap(wave % 2 == 0 ? "charge/do" : "charge/undo");
            await Task.WhenAll(
                together.Select((payment, place) => StartAsync(cluster, place % 3, payment.Id, payment.Input))
            );
            var name = await _trap.Victim.Task.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
            var victim = cluster.Nodes.Single(node => node.Name == name);
            await cluster.KillAsync(victim);
            await cluster.RestartAsync(victim);
        }

        foreach (var (id, input) in payments)
        {
            var status = (await sagas.EndAsync(0, id)).Summary.Status;
            Assert.Equal(
                input.IsAllowed ? (id, "completed", (1L, 0L)) : (id, "compensated", (1L, 1L)),
                (id, status, await nodes.EffectsAsync(id))
            );
        }

        foreach (var account in payments.Select(payment => payment.Input).GroupBy(input => input.Account))
            Assert.Equal(
                -account.Where(input => input.IsAllowed).Sum(input => input.Amount),
                await nodes.NumberAsync($"balance/{account.Key}")
            );
    }

    /// <summary>After a kill a start may go unanswered. Its id makes it safe to repeat.</summary>
    private static Task StartAsync(GrainDbCluster cluster, int node, string id, Payment payment) =>
        cluster.UntilAsync(async () =>
            (
                await new SagaClient(cluster).StartAsync(
                    node,
                    id,
                    "pay",
                    JsonSerializer.Serialize(payment, JsonSerializerOptions.Web)
                )
            ).Failure
                is null
        );

    private void AddTrap(ISiloBuilder silo)
    {
        var bank = silo.Services.Last(service => service.ServiceType == typeof(ISagaService));
        silo.Services.Remove(bank);
        silo.Services.AddSingleton<ISagaService>(provider => new TrappedService(
            (ISagaService)bank.ImplementationFactory!(provider),
            provider.GetRequiredService<NodeOptions>().Name,
            () => _trap
        ));
    }

    /// <summary>Catches the first completed call whose idempotency key has this end.</summary>
    private sealed record Trap(string KeyEnd)
    {
        public TaskCompletionSource<string> Victim { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Never passes on the answer that the trap catches.</summary>
    private sealed class TrappedService(ISagaService bank, string node, Func<Trap> traps) : ISagaService
    {
        public string Name => bank.Name;

        public IReadOnlyDictionary<string, string?> Actions => bank.Actions;

        public async Task<SagaCallResult> CallAsync(SagaCall call, CancellationToken cancellationToken)
        {
            var trap = traps(); // before the call, so that a call of a killed silo cannot spring a later trap
            var result = await bank.CallAsync(call, cancellationToken);
            if (
                result.Status == SagaCallStatus.Completed
                && call.IdempotencyKey.EndsWith(trap.KeyEnd, StringComparison.Ordinal)
                && trap.Victim.TrySetResult(node)
            )
                await Task.Delay(Timeout.Infinite, cancellationToken);
            return result;
        }

        public Task<string?> SettleAsync(
            SagaCall call,
            bool isDone,
            JsonElement output,
            CancellationToken cancellationToken
        ) => bank.SettleAsync(call, isDone, output, cancellationToken);

        public Task<Failure?> ForgetAsync(
            IReadOnlyList<(string Saga, string Step)> steps,
            Timestamp cutoff,
            CancellationToken cancellationToken
        ) => bank.ForgetAsync(steps, cutoff, cancellationToken);
    }
}
