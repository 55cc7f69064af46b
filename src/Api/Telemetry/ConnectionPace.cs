using System.Diagnostics;
using System.Net;
using GrainDb.Shared.Admission;

namespace GrainDb.Api.Telemetry;

/// <summary>
/// Lets new connections wait before their handshake. A caller with HTTP/1.1 opens a connection for each call that has
/// no answer yet, and a handshake costs as much as several calls. So a node that falls behind would spend its time on
/// handshakes, and its heartbeats would wait behind thousands of them. The newest connection goes first, because the
/// call of an old one has usually found another connection. Thread-safe.
/// </summary>
/// <param name="processors">So many connections are served in a round.</param>
/// <param name="mostWaiting">Beyond so many, the oldest are given up, so that the server still accepts others.</param>
/// <param name="time">Source of durations and timers.</param>
internal sealed class ConnectionPace(int processors, int mostWaiting, TimeProvider time)
    : IWaitingConnections,
        IThreadPoolWorkItem
{
    /// <summary>The pause after a round while calls wait for room.</summary>
    public static readonly TimeSpan HeldPause = TimeSpan.FromMilliseconds(10);

    public static readonly TimeSpan OverloadedPause = TimeSpan.FromMilliseconds(80);

    /// <summary>Outlasts the ticks of a queue, each of which holds back again.</summary>
    public static readonly TimeSpan HoldTime = 20 * AdmissionQueue.TickPeriod;

    /// <summary>Each host may skip the line once in this time.</summary>
    public static readonly TimeSpan FirstOfHostEvery = TimeSpan.FromSeconds(1);

    /// <summary>Bounds the handshakes that skip the line in that time.</summary>
    private const int MostHostsFirst = 100;

    private readonly Lock _lock = new();
    private readonly HashSet<IPAddress> _recentHosts = [];
    private readonly LinkedList<TaskCompletionSource<bool>> _waiters = [];
    private readonly long _created = time.GetTimestamp();
    private TimeSpan _recentSince;
    private TimeSpan _heldUntil;
    private TimeSpan _overloadedUntil;
    private bool _isRoundDue;
    private ITimer? _pause;

    public int Count
    {
        get
        {
            lock (_lock)
                return _waiters.Count;
        }
    }

    private TimeSpan Now => time.GetElapsedTime(_created);

    public void HoldBack(bool isOverloaded)
    {
        lock (_lock)
        {
            _heldUntil = Now + HoldTime;
            if (isOverloaded)
                _overloadedUntil = _heldUntil;
        }
    }

    /// <param name="host">Who connects; null if that is not known.</param>
    /// <param name="closed">Cancelled when the connection is closed or its time is over.</param>
    /// <returns>Whether to serve the connection. If not, close it.</returns>
    public async Task<bool> WaitAsync(IPAddress? host, CancellationToken closed)
    {
        var waiter = new LinkedListNode<TaskCompletionSource<bool>>(
            new(TaskCreationOptions.RunContinuationsAsynchronously)
        );
        lock (_lock)
        {
            if (host is not null && IsFirstOf(host))
                return true;
            _waiters.AddLast(waiter);
            if (_waiters.Count > mostWaiting)
                Answer(_waiters.First!, isServed: false);
            if (!_isRoundDue)
                RunRound();
        }

        await ((Task)waiter.Value.Task).WaitAsync(closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (waiter.List is not null)
                Answer(waiter, isServed: false);
        }

        return await waiter.Value.Task;
    }

    public void Execute()
    {
        lock (_lock)
            RunRound();
    }

    /// <summary>
    /// Without a pause, the next round comes behind the work that is ready, so an idle node loses no time.
    /// </summary>
    private void RunRound()
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        _pause?.Dispose();
        _isRoundDue = _waiters.Count > 0;
        if (!_isRoundDue)
            return;
        for (var served = 0; served < processors && _waiters.Last is { } newest; served++)
            Answer(newest, isServed: true);
        if (Now >= _heldUntil)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            return;
        }

        var pause = Now < _overloadedUntil ? OverloadedPause : HeldPause;
        _pause = time.CreateTimer(_ => Execute(), state: null, pause, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Probes, scrapes and operators connect seldom, and must not wait behind a host that floods.</summary>
    private bool IsFirstOf(IPAddress host)
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        if (Now - _recentSince >= FirstOfHostEvery)
        {
            _recentHosts.Clear();
            _recentSince = Now;
        }

        return _recentHosts.Count < MostHostsFirst && _recentHosts.Add(host);
    }

    private void Answer(LinkedListNode<TaskCompletionSource<bool>> waiter, bool isServed)
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        _waiters.Remove(waiter);
        waiter.Value.SetResult(isServed);
    }
}
