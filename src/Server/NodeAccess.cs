using System.Runtime.CompilerServices;
using GrainDb.Client.Core;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace GrainDb.Server;

/// <summary>Calls the node's stores for code that may run in a grain, and before the node is ready.</summary>
internal sealed class NodeAccess(
    IKeyValueStore keys,
    ITransactionStore transactions,
    IKeyspaceCatalog keyspaces,
    SiloReadiness readiness,
    IServiceProvider services,
    TimeSpan timeout
)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    private readonly Task _ready = readiness.WaitAsync(CancellationToken.None);
    private volatile Failure? _refusal;

    public IKeyValueStore Keys => keys;

    public ITransactionStore Transactions => transactions;

    public QueuedKeys QueuedKeys { get; } = new();

    public IKeyspaceCatalog Keyspaces => keyspaces;

    /// <summary>Resolved at each use, because saga services can depend on <see cref="LocalDatabase"/>.</summary>
    public ISagaStore Sagas => services.GetRequiredService<ISagaStore>();

    public TimeProvider Time => services.GetRequiredService<TimeProvider>();

    public HybridLogicalClock Clock => field ??= services.GetRequiredService<HybridLogicalClock>();

    public SiloReadiness Readiness => readiness;

    public ILeaseStore Leases => services.GetRequiredService<ILeaseStore>();

    public NodeQueries Queries =>
        new(this, services.GetRequiredService<IQueries>(), services.GetRequiredService<IIndexes>());

    public IChangeFeed Changes => services.GetRequiredService<IChangeFeed>();

    public CancellationToken Stopped => services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped;

    public bool HasStopped => Stopped.IsCancellationRequested;

    public TimeSpan Timeout => timeout;

    /// <summary>Returns the first keys of the ranges; none if they are unknown, or if ranges divide hashes.</summary>
    public async Task<IEnumerable<byte[]>> FindStartsAsync(string keyspace, CancellationToken cancellationToken)
    {
        var directory = services.GetRequiredService<IKeyspaceDirectory>();
        var found = await RunAsync(() => directory.FindAsync(keyspace, timeout, cancellationToken), cancellationToken);
        return found?.Partitioning == KeyspacePartitioning.Range && directory.FindLayout(keyspace) is { } layout
            ? layout.Ranges.Select(range => range.Start)
            : [];
    }

    /// <exception cref="GrainDbException">The result is a failure.</exception>
    public static T Require<T>(T result)
        where T : IFailable<T> => result.Failure is { } failure ? throw new GrainDbException(failure) : result;

    /// <summary>Adds the key of a call to its result, if that is a failure about the key.</summary>
    public static T About<T>(T result, string keyspace, ReadOnlyMemory<byte> key)
        where T : IFailable<T> =>
        result.Failure is { } failure
        && failure.Keys.All(named => named.Keyspace.Length == 0)
        && ErrorText.IsAboutKey(GrainDbException.NameOf(failure.Code))
            ? T.Failed(failure with { Keys = [new(keyspace, key)] })
            : result;

    /// <summary>Reads on the caller's thread, because a local leader answers at once.</summary>
    public ValueTask<ReadResult> ReadAsync(string keyspace, byte[] key, CancellationToken cancellationToken) =>
        ReadAsync(keyspace, key, Timestamp.Zero, cancellationToken);

    public async ValueTask<ReadResult> ReadAsync(
        string keyspace,
        byte[] key,
        Timestamp asOf,
        CancellationToken cancellationToken
    )
    {
        await EnterAsync(cancellationToken);
        var result = await ApartAsync(
            keys.ReadAsync(keyspace, key, asOf, ReadConsistency.Linearizable, timeout, cancellationToken)
        );
        return Require(About(result, keyspace, key));
    }

    /// <summary>Follows the keys with a prefix, until the feed fails or the host has stopped.</summary>
    public async IAsyncEnumerable<FeedChange> WatchAsync(
        string keyspace,
        byte[] prefix,
        Timestamp after,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var query = new ChangeFeedQuery(keyspace, prefix, new(after, Delivered: 0, Incarnation: 0), IsConnected: true);
        var opening = await RunAsync(() => Changes.OpenAsync(query, timeout, cancellationToken), cancellationToken);
        await using var stream = opening.Stream ?? throw new GrainDbException(opening.Failure!);
        var slice = new TimeSlice();
        while (true)
        {
            ObjectDisposedException.ThrowIf(HasStopped, typeof(LocalDatabase));
            var batch = await RunAsync(() => stream.NextAsync(ProgressInterval, cancellationToken), cancellationToken);
            if (batch.End is { } end)
                throw new GrainDbException(end);
            foreach (var change in batch.Changes)
            {
                yield return change;
                await slice.YieldIfOverAsync();
            }
        }
    }

    /// <summary>
    /// Runs a call in the thread pool. On the scheduler of a busy grain, work that other callers wait for would wait
    /// too.
    /// </summary>
    public Task<T> RunAsync<T>(Func<ValueTask<T>> call, CancellationToken cancellationToken) =>
        Task.Run(
            async () =>
            {
                await EnterAsync(cancellationToken);
                return await ApartAsync(call());
            },
            cancellationToken
        );

    /// <summary>Refuses all further calls. A killed node of the test cluster could still answer from memory.</summary>
    public void Close(string reason) => _refusal = Failure.NotApplied(ErrorCode.Unavailable, reason);

    /// <summary>Not async, so that the request context stays empty until the calling method returns.</summary>
    private Task EnterAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_refusal is { } refusal)
            throw new GrainDbException(refusal);
        RequestContext.Clear(); // a placement hint for the user's grain would also place our grains
        return _ready.IsCompletedSuccessfully ? Task.CompletedTask : WaitUntilReadyAsync(cancellationToken);
    }

    /// <summary>
    /// Grains get calls as soon as the silo is active. A new database has no keyspaces yet at that time.
    /// </summary>
    private async Task WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _ready.WaitAsync(timeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            if (await readiness.WhyNotAsync(cancellationToken) is { } reason)
                throw new GrainDbException(
                    Failure.NotApplied(ErrorCode.Unavailable, $"the node is not ready: {reason}")
                );
        }
    }

    /// <summary>
    /// The thread that ends a call goes on to answer many others. The user's code may block, and must not get it.
    /// </summary>
    private static async ValueTask<T> ApartAsync<T>(ValueTask<T> call)
    {
        if (call.IsCompleted)
            return await call;
        var running = call.AsTask();
        await ((Task)running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await running.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }
}
