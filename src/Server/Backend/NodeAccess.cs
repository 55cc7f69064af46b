using GrainDb.Api.Errors;
using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace GrainDb.Server.Backend;

/// <summary>What <see cref="NodeAccess"/> must know about a call.</summary>
/// <param name="Operation">Its name in spans and metrics, which is the same as over HTTP.</param>
/// <param name="Keyspace">Null unless it has exactly one.</param>
/// <param name="Key">For its errors; null unless it has exactly one.</param>
/// <param name="IsInTransaction">Whether it belongs to an interactive transaction, which a conflict ends.</param>
internal readonly record struct NodeCall(
    string Operation,
    string? Keyspace = null,
    Key? Key = null,
    bool IsInTransaction = false
)
{
    /// <summary>False for a call that gets no span: it waits on purpose, or runs in the background.</summary>
    public bool IsObserved { get; init; } = true;

    /// <summary>Whether its retries need no budget, because a delay would cost a lease or hold up others.</summary>
    public bool IsNeverDelayed
    {
        get => field || IsInTransaction;
        init;
    }
}

/// <summary>
/// Calls the node's stores for code that may run in a grain, and before the node is ready. It repeats what the node
/// refuses for the moment, as the client does over HTTP. It is the one place where the engine's failures become the
/// client's. It resolves the stores late, because Orleans makes its providers before the services of the node.
/// </summary>
internal sealed class NodeAccess(IServiceProvider services, TimeSpan timeout)
{
    private readonly RetryBudget _retries = new(TimeProvider.System);
    private volatile Failure? _refusal;

    public TimeSpan Timeout => timeout;

    public IKeyValueStore Keys => field ??= Get<IKeyValueStore>();

    public ITransactionStore Transactions => field ??= Get<ITransactionStore>();

    public TimeProvider Time => field ??= Get<TimeProvider>();

    public IHostApplicationLifetime Host => field ??= Get<IHostApplicationLifetime>();

    /// <summary>Whether <see cref="CallAsync"/> would add nothing to a call that succeeds at once.</summary>
    public bool MayCallDirectly => _refusal is null && Ready.IsCompletedSuccessfully && !ClientInstruments.IsEnabled;

    private Task Ready => field ??= Get<SiloReadiness>().WaitAsync(CancellationToken.None);

    public T Get<T>()
        where T : notnull => services.GetRequiredService<T>();

    /// <summary>The failure as HTTP would tell it.</summary>
    public static Failure Translate(NodeFailure failure, NodeCall call)
    {
        failure = ProblemMapper.Normalize(failure);

        // A range names routing keys without a keyspace, which no caller knows.
        var keys = failure.Keys.Where(key => key.Keyspace.Length > 0).Take(ProblemMapper.MaxConflictKeys);
        var outcome = failure.Outcome switch
        {
            NodeOutcome.NotApplied => Outcome.NotApplied,
            NodeOutcome.Applied => Outcome.Applied,
            _ => Outcome.Unknown,
        };
        var translated = new Failure(ErrorTable.Of(failure.Code).Name, outcome, failure.Detail)
        {
            Keys = [.. keys.Select(key => new QualifiedKey(key.Keyspace, new(key.Key.ToArray())))],
            IsTemporary = failure.Retryable,
            IsFinal = failure.IsFinal,
            RetryAfter = failure.RetryAfter ?? TimeSpan.Zero,
        };
        return call is { Keyspace: { } keyspace, Key: { } key } ? translated.About(new(keyspace, key)) : translated;
    }

    /// <summary>
    /// Runs a call in the thread pool. On the scheduler of a busy grain, work that other callers wait for would wait
    /// too.
    /// </summary>
    /// <param name="call">What it is.</param>
    /// <param name="attempt">Gets the time that is left. It throws the engine's failures.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<T> CallAsync<T>(
        NodeCall call,
        Func<TimeSpan, ValueTask<T>> attempt,
        CancellationToken cancellationToken
    ) => Task.Run(() => CallHereAsync(call, attempt, cancellationToken).AsTask(), cancellationToken);

    /// <summary>
    /// The same on the caller's thread, for the read of a key, which does no work that others wait for.
    /// </summary>
    public ValueTask<T> CallHereAsync<T>(
        NodeCall call,
        Func<TimeSpan, ValueTask<T>> attempt,
        CancellationToken cancellationToken
    ) =>
        ClientInstruments.IsEnabled && call.IsObserved
            ? new(ObserveAsync(call, attempt, cancellationToken))
            : RepeatAsync(call, attempt, cancellationToken);

    /// <summary>Refuses all further calls. A killed node of the test cluster could still answer from memory.</summary>
    public void Close(string reason) =>
        _refusal = Translate(NodeFailure.NotApplied(ErrorCode.Unavailable, reason), call: default);

    /// <summary>
    /// The thread that ends a call goes on to answer many others. The user's code may block, and must not get it.
    /// </summary>
    private static async ValueTask<T> ApartAsync<T>(Task<T> running)
    {
        await ((Task)running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await running.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }

    private Task<T> ObserveAsync<T>(
        NodeCall call,
        Func<TimeSpan, ValueTask<T>> attempt,
        CancellationToken cancellationToken
    ) =>
        ClientInstruments.ObserveAsync(
            call.Operation,
            call.Keyspace,
            () => RepeatAsync(call, attempt, cancellationToken).AsTask(),
            failureOf: _ => null
        );

    /// <summary>
    /// It repeats only what certainly had no effect. The stores repeat the rest themselves where that is safe, and so
    /// does <see cref="RepeatedTransaction"/>.
    /// </summary>
    private async ValueTask<T> RepeatAsync<T>(
        NodeCall call,
        Func<TimeSpan, ValueTask<T>> attempt,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        RequestContext.Clear(); // a placement hint for the user's grain would also place our grains
        if (!Ready.IsCompletedSuccessfully)
            await WaitUntilReadyAsync(cancellationToken);

        var began = Environment.TickCount64;
        var left = timeout;
        Failure? failure = null;
        for (var failures = 0; ; failures++)
        {
            if (_refusal is { } refusal)
                throw new GrainDbException(refusal);
            try
            {
                var running = attempt(left);
                var result = running.IsCompleted ? await running : await ApartAsync(running.AsTask());
                if (failure is not null)
                    _retries.NoteEnd(failure, failure: null);
                return result;
            }
            catch (NodeException exception)
            {
                failure = Translate(exception.Failure, call);
            }

            // An attempt with hardly any time would only hide this failure behind its own.
            var pause = failure.RetryAfter + Backoff.After(failures);
            left = Left() - pause;
            if (left < timeout / 10 || !MayRepeat(failure, call))
                throw new GrainDbException(failure);
            ClientInstruments.CountRetry(call.Operation, call.Keyspace, failure);
            await Task.Delay(pause, cancellationToken);
            while (!call.IsNeverDelayed && _retries.FurtherPause(failure, pause, Left(), timeout) is { } more)
            {
                if (!MayRepeat(failure, call))
                    throw new GrainDbException(failure);
                left = Left() - more;
                await Task.Delay(more, cancellationToken);
            }
        }

        TimeSpan Left() => timeout - TimeSpan.FromMilliseconds(Environment.TickCount64 - began);
    }

    /// <summary>A silo that stops must not wait for a majority that has stopped before it.</summary>
    private bool MayRepeat(Failure failure, NodeCall call) =>
        failure is { Outcome: Outcome.NotApplied, IsTemporary: true }
        && !(call.IsInTransaction && failure.EndsTransaction)
        && !Host.ApplicationStopping.IsCancellationRequested;

    /// <summary>
    /// Grains get calls as soon as the silo is active. A new database has no keyspaces yet at that time.
    /// </summary>
    private async Task WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        if (_refusal is not null)
            return;
        try
        {
            await Ready.WaitAsync(timeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            if (await Get<SiloReadiness>().WhyNotAsync(cancellationToken) is not { } reason)
                return;
            var failure = NodeFailure.NotApplied(ErrorCode.Unavailable, $"the node is not ready: {reason}");
            throw new GrainDbException(Translate(failure, call: default));
        }
    }
}
