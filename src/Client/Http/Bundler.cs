using GrainDb.Shared.Bundles;

namespace GrainDb.Client.Http;

/// <summary>
/// Lets concurrent calls to one endpoint share requests. A few calls each have their own. Further ones are collected
/// until the thread pool has run the work that is ready. If several bundles are under way then, they are collected
/// until one of these ends, but only for a moment, because a bundle may have a call that waits for seconds. Such a
/// bundle soon stops counting, or every call for a sound range would wait that moment.
/// </summary>
internal sealed class Bundler : IThreadPoolWorkItem, IDisposable
{
    /// <summary>So many calls at a time gain nothing from a bundle.</summary>
    public const int FewCalls = 4;

    /// <summary>Longer requests gain nothing either.</summary>
    public const int MaxCallBytes = 8 << 10;

    public static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(1);

    /// <summary>How long an endpoint gets no bundles after it has refused one, as an earlier release does.</summary>
    public static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromMinutes(1);

    /// <summary>A bundle that is under way for longer will hardly end within the next moment.</summary>
    private static readonly TimeSpan LongestCounted = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();

    /// <summary>When each bundle under way was sent, the oldest first.</summary>
    private readonly LinkedList<long> _underWay = [];
    private readonly HttpClient _http;
    private readonly Endpoints.Endpoint _endpoint;
    private readonly Uri _uri;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private Bundle? _forming;
    private int _calls;
    private bool _isUrgent;
    private long _pausedUntil = long.MinValue;

    public Bundler(Endpoints.Endpoint endpoint, HttpClient http, TimeProvider time)
    {
        (_endpoint, _uri, _http, _time) = (endpoint, new(endpoint.Address + BundlePart.Path), http, time);
        // A bundle is no part of any caller's trace.
        using var apart = ExecutionContext.SuppressFlow();
        _timer = time.CreateTimer(_ => Flush(mayWait: false), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private bool AreSeveralUnderWay =>
        _underWay.Last?.Previous is { } earlier && _time.GetElapsedTime(earlier.Value) < LongestCounted;

    /// <summary>Counts a call until <see cref="Leave"/>.</summary>
    /// <returns>Whether it should share a request.</returns>
    public bool Enter() =>
        Interlocked.Increment(ref _calls) > FewCalls && _time.GetTimestamp() >= Volatile.Read(ref _pausedUntil);

    public void Leave() => Interlocked.Decrement(ref _calls);

    /// <inheritdoc cref="Bundle.AddAsync"/>
    public Task<Answer?> SendAsync(BundlePart request, bool isUrgent, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (isUrgent && !_isUrgent)
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            _isUrgent |= isUrgent;
            if (_forming?.HasRoomFor(request) == true)
                return _forming.AddAsync(request, cancellationToken);
            if (_forming is { } full)
            {
                var sent = _underWay.AddLast(_time.GetTimestamp());
                ThreadPool.UnsafeQueueUserWorkItem(bundle => _ = RunAsync(bundle, sent), full, preferLocal: false);
            }
            _forming = new();
            if (!AreSeveralUnderWay)
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            else
                _timer.Change(LongestWait, Timeout.InfiniteTimeSpan);
            return _forming.AddAsync(request, cancellationToken);
        }
    }

    public void Execute() => Flush(mayWait: true);

    public void Dispose() => _timer.Dispose();

    private void Flush(bool mayWait)
    {
        Bundle bundle;
        LinkedListNode<long> sent;
        lock (_lock)
        {
            if (_forming is null || (mayWait && !_isUrgent && AreSeveralUnderWay))
                return;
            (bundle, _forming, _isUrgent) = (_forming, null, false);
            sent = _underWay.AddLast(_time.GetTimestamp());
        }
        _ = RunAsync(bundle, sent);
    }

    private async Task RunAsync(Bundle bundle, LinkedListNode<long> sent)
    {
        await bundle.RunAsync(_http, _endpoint, _uri, Pause);
        lock (_lock)
        {
            _underWay.Remove(sent);
            if (_forming is not null)
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private void Pause() =>
        Volatile.Write(
            ref _pausedUntil,
            _time.GetTimestamp() + (long)(PauseAfterRefusal.TotalSeconds * _time.TimestampFrequency)
        );
}
