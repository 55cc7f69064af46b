using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Client.Http;

namespace GrainDb.Client.Remote;

/// <summary>The database over HTTP. Its <see cref="Transport"/> has the endpoints, retries and bundles.</summary>
internal sealed class HttpBackend(Transport transport) : IBackend
{
    public Transport Transport => transport;

    public TimeProvider Time => transport.Time;

    public TimeSpan Timeout => transport.Timeout;

    public bool IsOwnNode => false;

    public IKeyBackend Keys { get; } = new HttpKeys(transport);

    public ITransactionBackend Transactions { get; } = new HttpTransactions(transport);

    public ICatalogBackend Catalog { get; } = new HttpCatalog(transport);

    public UniqueRegistry UniqueRules { get; } =
        new(new HttpUniqueRules(transport), transport.Time, () => transport.Timeout);

    public ILeaseBackend Leases { get; } = new HttpLeases(transport);

    public ISagaBackend Sagas { get; } = new HttpSagas(transport);

    public IStepBackend Steps { get; } = new HttpSteps(transport);

    /// <summary>
    /// Call it before a write of an eventual keyspace. The distributed cache passes, because its calls have a transport
    /// with their own time limit, and a delegate may fill a cache.
    /// </summary>
    public static void RefuseInDelegate(Transport writer)
    {
        if (RunningDelegate.Current is { Backend: HttpBackend own } running && own.Transport == writer)
            running.RefuseChange(own, "an eventual keyspace");
    }

    public Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken) =>
        transport.PauseAsync(pause, cancellationToken);

    /// <summary>Asks all endpoints at once.</summary>
    public async Task<(bool IsReady, string Description)> CheckReadinessAsync(
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        var problems = new List<string>();
        var questions = await transport.AskEachAsync("/health/ready", limit, cancellationToken);
        await foreach (var asked in Task.WhenEach(questions))
        {
            var (address, answer) = await asked;
            if (answer.Failure is not { } failure)
                return (true, $"{address} is ready.");
            problems.Add(answer.Status == default ? failure.Detail : $"{address} returned {(int)answer.Status}.");
        }

        return (false, $"No endpoint is ready. {string.Join(' ', problems)}");
    }

    public void Dispose() => transport.Dispose();
}
