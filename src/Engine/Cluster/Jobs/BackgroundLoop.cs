using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs;

/// <summary>
/// Background work of a node, in rounds, from the start of a stage until the node stops. No exception ends it: the
/// loop counts and logs a round that fails, pauses, and runs the next one.
/// </summary>
internal abstract class BackgroundLoop(TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>The <see cref="Period"/> of a loop whose round waits for its work by itself.</summary>
    protected static readonly TimeSpan Continuous = TimeSpan.Zero;

    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LogPause = TimeSpan.FromSeconds(30);

    private static readonly Counter<long> Failures = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.loop.failures",
        "{round}",
        "Rounds of a node's background tasks that ended with an exception, by `loop`."
    );

    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<Type, long> _loggedAt = [];
    private Task _running = Task.CompletedTask;
    private Meter? _meter;
    private long _rounds;

    /// <summary>The number of rounds that have succeeded.</summary>
    public long Rounds => Volatile.Read(ref _rounds);

    /// <summary>Names the loop in logs and metrics.</summary>
    public virtual string Name => GetType().Name;

    protected TimeProvider Time { get; } = time;

    protected ILogger Logger { get; } = logger;

    /// <summary>The loop runs from the start of this stage to its stop.</summary>
    public virtual LoopStage Stage => LoopStage.Work;

    /// <summary>The time between two rounds. The loop reads it before each wait.</summary>
    protected abstract TimeSpan Period { get; }

    /// <summary>Whether the first round runs without a wait.</summary>
    protected virtual bool BeginsAtOnce => false;

    /// <summary>The longest additional pause after failed rounds.</summary>
    protected virtual TimeSpan LongestBackoff => TimeSpan.FromSeconds(1);

    public void Dispose()
    {
        _stopping.Dispose();
        _meter?.Dispose();
    }

    /// <summary>Does the work once. Rounds never overlap.</summary>
    /// <remarks>
    /// Wait for grain calls with the token. In a silo that was declared dead, a call can take a second to fail, and the
    /// comeback waits for this loop. Wait for a leader's records with the token too: without a quorum they end only
    /// with the leader, and a node that stops ends its leaders after this loop.
    /// </remarks>
    protected abstract Task RoundAsync(CancellationToken stopping);

    /// <summary>Creates the loop's gauges, which exist until the loop stops.</summary>
    protected virtual Meter? CreateMeter() => null;

    /// <summary>Loops that have an event id of their own override this.</summary>
    protected virtual void LogFailure(Exception exception) => BackgroundLoopLog.Failed(Logger, exception, Name);

    /// <summary>The node starts no later stage before this task completes.</summary>
    protected virtual Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Called once when the node begins to stop, before the token is cancelled.</summary>
    protected virtual void OnStopping() { }

    /// <summary>Called once after the last round, to end the work that rounds have left running.</summary>
    protected virtual Task StoppedAsync() => Task.CompletedTask;

    /// <summary>Counts and logs a failure. A round calls this if it continues with its other ranges.</summary>
    protected void ReportFailure(Exception exception)
    {
        CountFailures(1);
        lock (_loggedAt)
        {
            if (_loggedAt.TryGetValue(exception.GetType(), out var last) && Time.GetElapsedTime(last) < LogPause)
                return;
            _loggedAt[exception.GetType()] = Time.GetTimestamp();
        }

        // The runtime reports a thread that it cannot start as a lack of memory, whatever the cause.
        if (!OutOfMemory.IsCause(exception))
            LogFailure(exception);
        else if (Descriptors.HasFree(Descriptors.AmpleFree))
            BackgroundLoopLog.OutOfMemory(Logger, Name);
        else
            BackgroundLoopLog.OutOfDescriptors(Logger, Name, Descriptors.Advice);
    }

    /// <summary>A round calls this for a failure that it logs itself.</summary>
    protected void CountFailures(int count) => Failures.Add(count, new KeyValuePair<string, object?>("loop", Name));

    public Task StartAsync(IScheduler scheduler, CancellationToken cancellationToken)
    {
        CountFailures(0); // so that the first failure shows as an increase
        _meter = CreateMeter();
        var stopping = _stopping.Token;
        _running = scheduler.RunAsync(() => RunAsync(stopping)).Unwrap();
        return StartedAsync(cancellationToken);
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        SharedTimer? timer = null;
        Exception? failure = null;
        var failed = 0;
        for (var waits = !BeginsAtOnce; !stopping.IsCancellationRequested; waits = true)
        {
            try
            {
                // Inside the try block, because the pause and the log need memory too.
                if (failure is not null)
                {
                    await Task.Delay(new Backoff(FirstBackoff, LongestBackoff).After(failed), Time, stopping);
                    ReportFailure(failure);
                }

                if (waits && Period is var period && period != Continuous)
                {
                    timer ??= new SharedTimer(period, Time);
                    timer.Period = period;
                    await timer.WaitForNextTickAsync(stopping);
                }

                await RoundAsync(stopping);
                (failure, failed) = (null, 0);
                Interlocked.Increment(ref _rounds);
            }
            catch (Exception exception)
            {
                (failure, failed) = (exception, failed + 1);
            }
        }

        timer?.Dispose();
        await StoppedAsync();
    }

    public async Task StopAsync()
    {
        OnStopping();
        await _stopping.CancelAsync();
        await _running.Quietly();
        _meter?.Dispose();
    }
}
