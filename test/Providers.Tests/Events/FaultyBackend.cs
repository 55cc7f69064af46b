using System.Collections.Concurrent;
using System.Reflection;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Core.Unique;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Tests.Events;

/// <summary>A real database, whose next transactions a test takes in hand. It stands for a silo's own node.</summary>
internal sealed class FaultyBackend(GrainDbClient client) : IBackend
{
    private readonly IBackend _real = client.Backend;
    private int _rowsUsed;

    public static GrainDbException NoAnswer => new("no_answer", Outcome.Unknown, "lost");

    public static GrainDbException Forbidden => new("forbidden", Outcome.NotApplied, "revoked");

    /// <summary>Each takes the place of one transaction, and gets the function that sends it.</summary>
    public ConcurrentQueue<Func<Func<Task<string?>>, Task<string?>>> Next { get; } = new();

    /// <summary>How many rows were read, or written by transactions.</summary>
    public int RowsUsed => _rowsUsed;

    /// <summary>The keys whose values were asked for.</summary>
    public ConcurrentQueue<string> Gets { get; } = new();

    /// <summary>Picks the keys whose values cannot be read.</summary>
    public Predicate<string> RefusesGet { get; set; } = _ => false;

    public TimeProvider Time => _real.Time;

    public TimeSpan Timeout => _real.Timeout;

    public bool IsOwnNode => true;

    public IKeyBackend Keys => field ??= Interceptor.Of(_real.Keys, OnKeys);

    public ITransactionBackend Transactions => field ??= Interceptor.Of(_real.Transactions, OnTransactions);

    public ICatalogBackend Catalog => _real.Catalog;

    public UniqueRegistry UniqueRules => _real.UniqueRules;

    public ILeaseBackend Leases => _real.Leases;

    public ISagaBackend Sagas => _real.Sagas;

    public IStepBackend Steps => _real.Steps;

    public OwnNode ToOwnNode() => new(new GrainDbClient(this), HttpPort: null);

    public void LoseAnswer(Func<Task>? meanwhile = null) =>
        Next.Enqueue(async send =>
        {
            await send();
            await (meanwhile is null ? Task.CompletedTask : Task.Run(meanwhile));
            throw NoAnswer;
        });

    public Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken) =>
        _real.PauseAsync(pause, cancellationToken);

    public Task<(bool IsReady, string Description)> CheckReadinessAsync(
        TimeSpan limit,
        CancellationToken cancellationToken
    ) => _real.CheckReadinessAsync(limit, cancellationToken);

    public void Dispose() { }

    private void NoteGet(string key)
    {
        Gets.Enqueue(key);
        if (RefusesGet(key))
            throw Forbidden;
    }

    private object? OnKeys(string method, object?[] arguments, Func<object?> call)
    {
        if (method == nameof(IKeyBackend.ScanAsync))
            return CountRowsAsync((Task<StoredPage>)call()!);
        if (method == nameof(IKeyBackend.GetAsync))
        {
            Interlocked.Increment(ref _rowsUsed);
            NoteGet($"{arguments[1]}");
        }

        return call();
    }

    private object? OnTransactions(string method, object?[] arguments, Func<object?> call)
    {
        if (arguments[0] is not TransactionPlan plan)
            return call();
        foreach (var read in plan.Reads)
            NoteGet($"{read.Key}");
        if (plan.Reads.Count > 0)
            return call();
        var rows = plan.Checks.Select(check => check.Key).Union(plan.Writes.Select(write => write.Key));
        Interlocked.Add(ref _rowsUsed, rows.Count());
        return Next.TryDequeue(out var fault) ? FailAsync() : call();

        async Task<TransactionReply> FailAsync() =>
            new(await fault(async () => (await (Task<TransactionReply>)call()!).Version), [], [], []);
    }

    private async Task<StoredPage> CountRowsAsync(Task<StoredPage> scan)
    {
        var page = await scan;
        Interlocked.Add(ref _rowsUsed, page.Rows.Count());
        return page;
    }

    /// <summary>Passes each call of an interface to a function, which can make the real call.</summary>
#pragma warning disable CA1852 // DispatchProxy derives from it.
    private class Interceptor : DispatchProxy
#pragma warning restore CA1852
    {
        private Func<MethodInfo, object?[], object?> _invoke = null!;

        public static T Of<T>(T real, Func<string, object?[], Func<object?>, object?> intercept)
            where T : class
        {
            var proxy = Create<T, Interceptor>();
            ((Interceptor)(object)proxy)._invoke = (method, arguments) =>
                intercept(method.Name, arguments, () =>
                    method.Invoke(real, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null)
                );
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _invoke(targetMethod!, args!);
    }
}
