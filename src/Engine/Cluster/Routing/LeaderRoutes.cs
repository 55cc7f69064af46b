using System.Collections.Concurrent;
using GrainDb.Engine.Control;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>Gives callers the leader of a range: the one in this process, or the way to another node.</summary>
internal sealed class LeaderRoutes(
    INodes nodes,
    ILeaderHost host,
    LeaderFinder finder,
    Mailbox mail,
    ControlOptions options,
    TimeProvider time
)
{
    /// <summary>They are kept, because making a reference to a grain costs as much as a short call.</summary>
    private readonly ConcurrentDictionary<RangeId, RemoteLeader> _remote = new();

    /// <summary>Ranges to which a route is kept.</summary>
    public IEnumerable<RangeId> Known => _remote.Keys;

    /// <summary>Whether this node is stopping, so that its parts may be gone.</summary>
    public bool IsLeaving => host.IsLeaving;

    public LeaderFinder Finder => finder;

    public RequestProfiler Profiler { get; init; } = RequestProfiler.None;

    /// <param name="descriptor">The range as this node knows it; null if it does not.</param>
    /// <exception cref="GrainDbException">Most of its voters are in unreachable regions.</exception>
    public IKeyRange Find(RangeId range, RangeDescriptor? descriptor) =>
        FindLocal(range) ?? FindRemote(range, descriptor);

    /// <summary>Null if this node does not lead the range.</summary>
    public IKeyRange? FindLocal(RangeId range) =>
        host.FindLeader(range) is not { } leader ? null
        : Profiler.IsOn ? new ProfiledLeader(leader, Profiler)
        : leader;

    /// <inheritdoc cref="Find"/>
    public RemoteLeader FindRemote(RangeId range, RangeDescriptor? descriptor)
    {
        if (descriptor is not null && finder.CheckReachable(descriptor) is { } cutOff)
            throw new GrainDbException(cutOff);
        if (!_remote.TryGetValue(range, out var remote))
            remote = _remote.GetOrAdd(range, new RemoteLeader(range, nodes, finder, mail, options, time));
        remote.Descriptor = descriptor;
        return remote;
    }

    /// <summary>The other node that a request for a range would try first; null if there is none now.</summary>
    public string? GuessOther(RangeDescriptor range)
    {
        try
        {
            return host.FindLeader(range.Id) is null ? finder.Guess(range.Id, range) : null;
        }
        catch (GrainDbException)
        {
            return null; // the voters are about to elect a leader, and the request will wait for that
        }
    }

    /// <summary>The failure that the exception of a call to a leader stands for; null if it is unexpected.</summary>
    /// <param name="exception">How the call ended.</param>
    /// <param name="unanswered">The failure if the leader may have got the call.</param>
    public Failure? ToFailure(Exception exception, Failure unanswered) =>
        exception switch
        {
            GrainDbException refused => refused.Failure,
            NoNodeException => Failure.NotApplied(ErrorCode.Unavailable, exception.Message),
            _ => nodes.ToFailure(exception, unanswered),
        };

    /// <summary>Drops the routes to ranges that are gone.</summary>
    public void ForgetAll(Func<RangeId, bool> isGone)
    {
        finder.ForgetAll(isGone);
        foreach (var range in _remote.Keys.Where(isGone))
            _remote.TryRemove(range, out _);
    }
}
