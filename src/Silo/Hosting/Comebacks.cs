using System.Diagnostics;
using System.Diagnostics.Metrics;
using GrainDb.Engine.Storage;
using GrainDb.Membership.Starting;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Logs and counts the times that the nodes of this process were away, and paces the attempts to come back.
/// </summary>
internal sealed partial class Comebacks : IDisposable
{
    /// <summary>
    /// Attempts that follow each other without a pause. Orleans numbers silos by the second, so more must not run ahead
    /// of the clock.
    /// </summary>
    private const int QuickAttempts = 2;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ILogger<Comebacks> _logger;
    private readonly Meter _meter = new("GrainDb");
    private readonly Stopwatch _away = new();
    private (string Node, string Reason)? _cause;
    private int _attempts;
    private long _count;

    public Comebacks(ILogger<Comebacks> logger)
    {
        _logger = logger;
        _meter.CreateObservableCounter(
            "graindb.node.comebacks",
            () => Volatile.Read(ref _count),
            "{comeback}",
            "Times that this process joined its cluster again by itself."
        );
    }

    /// <summary>Whether a node was lost and is not ready again yet.</summary>
    public bool IsAway => _cause is not null;

    /// <summary>Notes the loss of a node, or the failure of an attempt to come back.</summary>
    /// <returns>The pause before the next attempt.</returns>
    public TimeSpan NoteLost(string node, string reason)
    {
        if (IsAway)
        {
            LogAttemptFailed(node, reason);
            return ++_attempts > QuickAttempts ? Pause : TimeSpan.Zero;
        }

        (_cause, _attempts) = ((node, reason), 1);
        _away.Restart();
        LogLost(node, reason);
        return TimeSpan.Zero;
    }

    /// <summary>A volume that is away may be why the node was lost. A new host could not open its directory.</summary>
    /// <exception cref="StartRefusedException">The directory is lost to this process for good.</exception>
    public async Task WaitForDataAsync(string node, DirectoryOwnership ownership, CancellationToken shutdown)
    {
        string? logged = null;
        while (!shutdown.IsCancellationRequested && ownership.Check() is { } loss)
        {
            if (loss.IsFinal)
                throw new StartRefusedException($"node {node}: {loss.Reason}");
            if (loss.Reason != logged)
                LogDataAway(node, logged = loss.Reason);
            await Task.Delay(Pause, shutdown).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void NoteReady()
    {
        if (_cause is not var (node, reason))
            return;
        _cause = null;
        Interlocked.Increment(ref _count);
        LogBack(node, _away.ElapsedMilliseconds, reason);
    }

    public void Dispose() => _meter.Dispose();

    [LoggerMessage(
        EventId = 9210,
        Level = LogLevel.Error,
        Message = "Node {Node} waits for its data directory: {Reason}. If the data is lost, start the node again. "
            + "See docs/operations/disks.md#mounts"
    )]
    private partial void LogDataAway(string node, string reason);

    [LoggerMessage(
        EventId = 9200,
        Level = LogLevel.Warning,
        Message = "Node {Node} is back after {Milliseconds} ms; it was away because {Reason} (if this repeats, check "
            + "the network and the load of the host)"
    )]
    private partial void LogBack(string node, long milliseconds, string reason);

    [LoggerMessage(
        EventId = 9202,
        Level = LogLevel.Warning,
        Message = "Node {Node} could not join again, and makes another attempt: {Reason} (check the network between "
            + "the nodes)"
    )]
    private partial void LogAttemptFailed(string node, string reason);

    [LoggerMessage(
        EventId = 9203,
        Level = LogLevel.Information,
        Message = "Node {Node} stops its silo and joins again, because {Reason}"
    )]
    private partial void LogLost(string node, string reason);
}
