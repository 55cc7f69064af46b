using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using GrainDb.Interfaces.Errors;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;

namespace GrainDb.Grains.Placement.Links;

/// <summary>
/// This node's connection to one node of another region, with the calls that wait for an answer. It connects again
/// whenever the connection ends. A call is sent once. The other node counts as up from its hello on, while it is heard.
/// </summary>
internal sealed class OutgoingLink(
    string node,
    string region,
    IRegionNetwork network,
    RemoteNodes remote,
    Serializer serializer,
    TimeProvider time,
    ILogger logger
)
{
    /// <summary>
    /// Time for a connection and its handshakes. TCP asks ever more seldom, so a new attempt finds a link that is back
    /// sooner than an old one.
    /// </summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan ConnectPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PingInterval = TimeSpan.FromMilliseconds(150);

    /// <summary>A connection is given up after so many times the silence that makes its node count as down.</summary>
    private const int SilencesUntilNew = 5;

    /// <summary>
    /// The timeouts of grain methods are meant for a local network. A long request gets the time that it takes at this
    /// rate on top.
    /// </summary>
    private const double SlowestBytesPerSecond = 512 << 10;

    private readonly ConcurrentDictionary<long, TaskCompletionSource<object?>> _waiting = new();
    private readonly Lock _gate = new();

    // Guarded by the gate.
    private (LinkConnection Connection, CancellationTokenSource Ending)? _open;
    private SiloAddress? _silo;
    private TimeSpan _silence;

    private volatile LinkConnection? _answering;
    private volatile bool _isHeard;
    private volatile bool _hasTried;

    /// <summary>Whether the log has said that the link is down. It says so once for each outage.</summary>
    private volatile bool _isTold;

    private long _lastCall;

    public string Region => region;

    /// <summary>Whether the first attempt to connect has ended.</summary>
    public bool HasTried => _hasTried;

    /// <exception cref="PlacementUnavailableException">Nothing was sent.</exception>
    /// <exception cref="TimeoutException">No answer came; the grain may have run.</exception>
    public async Task<object?> CallAsync(RemoteCall call, TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var connection = _answering ?? throw Down();
        var body = serializer.SerializeToArray(call);
        var number = Interlocked.Increment(ref _lastCall);
        var answer = _waiting[number] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            if (!connection.Send(FrameKind.Call, number, body, answer.Task))
                throw Down();
            return await answer
                .Task.WaitAsync(
                    timeout + TimeSpan.FromSeconds(body.Length / SlowestBytesPerSecond),
                    time,
                    cancellationToken
                )
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            connection.Send(FrameKind.Cancel, number);
            throw;
        }
        finally
        {
            _waiting.TryRemove(number, out _);
            answer.TrySetCanceled(CancellationToken.None);
        }
    }

    /// <summary>Ends all calls that wait. They may have had an effect.</summary>
    public void GiveCallsUp()
    {
        foreach (var (_, answer) in _waiting)
            answer.TrySetException(new TimeoutException($"node {node} in region {region} does not respond"));
    }

    /// <summary>Lets time pass: asks for a sign of life, and notices that none comes.</summary>
    public void Tick(TimeSpan passed)
    {
        lock (_gate)
        {
            if (_open is not var (connection, ending))
                return;
            (_silence, _isHeard) = (_isHeard ? TimeSpan.Zero : _silence + passed, false);
            if (_silence > TimeSpan.Zero && connection.QuietFor >= PingInterval)
                connection.Send(FrameKind.Ping);
            if (_silence >= network.Silence * SilencesUntilNew)
                ending.CancelAfter(TimeSpan.Zero);
            Publish();
        }
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var reason = await ConnectAndServeAsync(stopping);
            _hasTried = true;
            if (!_isTold && !stopping.IsCancellationRequested)
                LinkLog.Ended(logger, node, region, reason);
            _isTold = true;
            await Task.Delay(ConnectPause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<string> ConnectAndServeAsync(CancellationToken stopping)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        try
        {
            ending.CancelAfter(ConnectTimeout);
            await using var stream = await network.ConnectAsync(node, ending.Token);
            ending.CancelAfter(Timeout.InfiniteTimeSpan);
            var connection = new LinkConnection(stream, network.Delay, time);
            lock (_gate)
                (_open, _silence) = ((connection, ending), TimeSpan.Zero);
            return await connection.RunAsync(Receive, () => _isHeard = true, ending.Token);
        }
        catch (Exception exception)
        {
            return exception is OperationCanceledException ? "no response" : exception.WithCauses();
        }
        finally
        {
            lock (_gate)
            {
                (_open, _silo) = (null, null);
                Publish();
            }

            GiveCallsUp();
        }
    }

    private void Receive(FrameKind kind, long call, ReadOnlySequence<byte> body)
    {
        if (kind == FrameKind.Hello)
        {
            lock (_gate)
            {
                (_silo, _silence) = (SiloAddress.FromParsableString(Encoding.UTF8.GetString(body)), TimeSpan.Zero);
                Publish();
            }

            (_hasTried, _isTold) = (true, false);
        }
        else if (kind is FrameKind.Result or FrameKind.Exception && _waiting.TryGetValue(call, out var answer))
        {
            try
            {
                var content = serializer.Deserialize<object?>(body);
                _ =
                    kind == FrameKind.Result
                        ? answer.TrySetResult(content)
                        : answer.TrySetException((Exception)content!);
            }
            catch (Exception exception)
            {
                answer.TrySetException(
                    new TimeoutException($"the response of node {node} cannot be read: {exception.WithCauses()}")
                ); // as if none had come
            }
        }
    }

    /// <summary>Tells the other parts of this node whether the other node is up.</summary>
    private void Publish()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var answering = _silo is not null && _silence < network.Silence ? _open?.Connection : null;
        if (answering == _answering)
            return;
        _answering = answering;
        remote.Set(node, new RemoteNode(region, answering is null ? null : _silo));
    }

    private PlacementUnavailableException Down() => new($"node {node} in region {region} does not respond");
}
