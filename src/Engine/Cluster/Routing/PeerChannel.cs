using System.Diagnostics;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Routing;

/// <summary>
/// Batches the requests to one node, but only while many are in flight and the node has just answered a batched one (a
/// letter). Any other request keeps its own call. That is as fast for a lone request, and its failure can tell that
/// nothing happened, which a lost letter cannot. Thread-safe.
/// </summary>
internal sealed class PeerChannel
{
    private readonly string _node;
    private readonly MailContext _context;
    private readonly Outbox _outbox;
    private readonly PendingRequests _tickets;
    private int _underWay;

    // Timestamps. A race only moves one of them a little.
    private long _busyUntil = long.MinValue;
    private long _passesUntil = long.MinValue;
    private long _probedUntil = long.MinValue;

    public PeerChannel(string node, MailContext context)
    {
        (_node, _context) = (node, context);
        _outbox = new(
            letters => context.Carrier.Send(node, new(context.Self, letters)),
            context.Scheduler,
            context.Options.EnvelopeBytes
        );
        _tickets = new(
            (long)(context.Secrets() >> 2),
            () => context.Carrier.ProcessOf(node),
            context.Options.Tick,
            context.Scheduler,
            context.Time
        );
    }

    private long Now => _context.Time.GetTimestamp();

    /// <summary>Sends a request to the node's leader of a range.</summary>
    /// <exception cref="TimeoutException">Its letter got no answer, and may have had an effect.</exception>
    public ValueTask<T> AskLeaderAsync<TRequest, T>(
        RangeId range,
        TRequest request,
        IKeyRange leader,
        Func<IKeyRange, TRequest, ValueTask<T>> call
    ) =>
        // Only its own call continues a trace on the other node.
        SizeOf(range, request) is { } bytes
        && Activity.Current is not { Recorded: true }
            ? PostToLeaderAsync(range, request, bytes, leader, call)
            : call(leader, request);

    /// <summary>Sends an append or a merge to the node's replica of a range. Returns null if no answer comes.</summary>
    public async Task<T?> AskReplicaAsync<TWay, TRequest, T>(
        RangeId range,
        TRequest request,
        TWay way,
        Func<TWay, TRequest, Task<T?>> call
    )
        where T : class
    {
        var underWay = Interlocked.Increment(ref _underWay);
        try
        {
            var timeout = request is AppendRequest ? _context.Options.AppendTimeout : _context.Options.MergeTimeout;
            return
                SizeOf(range, request) is { } bytes
                && TakesLetters(underWay)
                && await PostAsync(range, request, bytes, timeout) is { Kind: not LetterKind.Returned } letter
                ? (T?)letter.Body
                : await call(way, request);
        }
        finally
        {
            Interlocked.Decrement(ref _underWay);
        }
    }

    /// <summary>Begins the requests of an envelope, and runs the continuations of its answers.</summary>
    public void Open(Letter[] letters)
    {
        if (Array.Exists(letters, static letter => letter.Kind != LetterKind.Request))
            _passesUntil = MayPost() ? After(Now, _context.Options.ActivityWindow) : long.MinValue;
        using var together = SharedWork.Gather();
        foreach (var letter in letters)
        {
            if (letter.Kind == LetterKind.Request)
                Answer(letter);
            else
                _tickets.End(letter);
        }
    }

    private async ValueTask<T> PostToLeaderAsync<TRequest, T>(
        RangeId range,
        TRequest request,
        long bytes,
        IKeyRange leader,
        Func<IKeyRange, TRequest, ValueTask<T>> call
    )
    {
        var underWay = Interlocked.Increment(ref _underWay);
        try
        {
            if (
                !TakesLetters(underWay)
                || await PostAsync(range, request, bytes, _context.Options.RequestTimeout)
                    is not { Kind: not LetterKind.Returned } letter
            )
                return await call(leader, request);
            return letter.Kind == LetterKind.Answer
                ? (T)letter.Body!
                : throw new TimeoutException($"node {_node} does not respond");
        }
        finally
        {
            Interlocked.Decrement(ref _underWay);
        }
    }

    /// <summary>
    /// Null if the request keeps its own call. The catalog's do, so that the control plane needs no envelope.
    /// </summary>
    private long? SizeOf(RangeId range, object? request) =>
        range != RangeId.Meta && LetterSizes.OfRequest(request) is { } bytes && bytes <= _context.Options.LetterBytes
            ? bytes
            : null;

    private Task<Letter> PostAsync(RangeId range, object? request, long bytes, TimeSpan timeout)
    {
        var (ticket, answer) = _tickets.Issue(Now, timeout);
        _outbox.Add(new(LetterKind.Request, ticket, range.Value, request), bytes);
        return answer;
    }

    /// <summary>If only a recent answer is missing, this asks for one.</summary>
    private bool TakesLetters(int underWay)
    {
        var (now, options) = (Now, _context.Options);
        if (underWay >= options.MinConcurrentRequests)
            _busyUntil = After(now, options.ActivityWindow);
        if (now >= _busyUntil)
            return false;
        if (now < _passesUntil)
            return true;

        if (now >= _probedUntil)
        {
            _probedUntil = After(now, options.ActivityWindow);
            if (MayPost())
                _outbox.Add(new(LetterKind.Request, Ticket: 0, Range: 0, Body: null), bytes: 0);
        }

        return false;
    }

    private bool MayPost() =>
        _node != _context.Self && _context.Dispatcher.MayPost(_node) && _context.Carrier.Reaches(_node);

    private void Answer(Letter letter)
    {
        var reply = new Reply(_outbox, letter.Ticket, _context.Dispatcher);
        try
        {
            if (!_context.Dispatcher.TryAnswer(new(letter.Range), letter.Body, reply))
                reply.Return();
        }
        catch (Exception exception)
        {
            reply.Fail(exception);
        }
    }

    private long After(long now, TimeSpan span) => now + (long)(span.TotalSeconds * _context.Time.TimestampFrequency);
}
