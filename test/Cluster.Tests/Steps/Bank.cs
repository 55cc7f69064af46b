using System.Collections.Concurrent;
using GrainDb.Client;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Steps;

internal sealed record Payment(string Account, long Amount, bool IsAllowed = true);

/// <summary>Not sealed, because such a class has a converter of its own.</summary>
public record Receipt(long Charged, string Note);

/// <summary>One call of a step's method.</summary>
internal sealed record StepRun(StepContext Context, Transaction? Transaction, RunScope Scope)
{
    public bool IsUndo => Context.IdempotencyKey.EndsWith("/undo", StringComparison.Ordinal);
}

/// <summary>A scoped service of the application.</summary>
internal sealed class RunScope : IDisposable
{
    public bool IsDisposed { get; private set; }

    public void Dispose() => IsDisposed = true;
}

/// <summary>
/// An application with steps. All its silos share this object, by which a test watches and steers them.
/// </summary>
internal sealed class Bank
{
    private readonly ConcurrentQueue<StepRun> _runs = new();

    /// <summary>Where the balances and the counts of effects are.</summary>
    public string Keyspace { get; set; } = "default";

    /// <summary>What the steps of a saga do after their writes.</summary>
    public ConcurrentDictionary<string, Func<StepRun, Task>> Scripts { get; } = new(StringComparer.Ordinal);

    public IReadOnlyList<StepRun> RunsOf(string saga) => [.. _runs.Where(run => run.Context.SagaId == saga)];

    public void AddTo(ISiloBuilder silo) =>
        silo.AddSagaStep<Charge>("bank", "charge", "refund")
            .AddSagaStep<Approve>("bank", "approve")
            .AddSagaStep<Notify>("bank", "notify", "refund")
            .AddGrainDb(options => options.Timeout = TimeSpan.FromSeconds(60))
            .ConfigureServices(services => services.AddSingleton(this).AddScoped<RunScope>());

    public Task NoteAsync(StepRun run)
    {
        _runs.Enqueue(run);
        return Scripts.TryGetValue(run.Context.SagaId, out var script) ? script(run) : Task.CompletedTask;
    }

    /// <summary>Counts its effects beside the balance, so that a second one shows even if it is undone twice.</summary>
    internal sealed class Charge(GrainDbClient db, Bank bank, RunScope scope) : TransactionalStep<Payment, Receipt>
    {
        private readonly Keyspace<long> _numbers = db.Keyspace<long>(bank.Keyspace);

        public override async Task<Receipt> DoAsync(Payment input, Transaction txn, StepContext context)
        {
            await AddAsync(txn, $"balance/{input.Account}", -input.Amount);
            await AddAsync(txn, $"done/{context.SagaId}", 1);
            await bank.NoteAsync(new StepRun(context, txn, scope));
            return new Receipt(input.Amount, input.Account == "verbose" ? new string('x', 64 * 1024) : "thanks");
        }

        public override async Task UndoAsync(Payment input, Receipt output, Transaction txn, StepContext context)
        {
            await AddAsync(txn, $"balance/{input.Account}", output.Charged);
            await AddAsync(txn, $"undone/{context.SagaId}", 1);
            await bank.NoteAsync(new StepRun(context, txn, scope));
        }

        private async Task AddAsync(Transaction txn, string key, long amount) =>
            await txn.PutAsync(_numbers, key, ((await txn.GetAsync(_numbers, key))?.Value ?? 0) + amount);
    }

    internal sealed class Approve : TransactionalStep<Payment, bool>
    {
        public override Task<bool> DoAsync(Payment input, Transaction txn, StepContext context) =>
            input.IsAllowed ? Task.FromResult(true) : throw new StepRejectedException("not allowed");
    }

    internal sealed class Notify(Bank bank, RunScope scope) : ExternalStep<Receipt, string>
    {
        public override async Task<string> DoAsync(Receipt input, StepContext context)
        {
            await bank.NoteAsync(new StepRun(context, null, scope));
            return $"told of {input.Charged}";
        }

        public override Task UndoAsync(Receipt input, StepContext context) =>
            bank.NoteAsync(new StepRun(context, null, scope));
    }
}
