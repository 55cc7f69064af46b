using System.Diagnostics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Changes;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Feeds;

/// <summary>
/// The readings of a feed and what they have read, for as long as the keyspace's ranges stay the same. The feed's lock
/// guards all of it; no call is sent while the lock is held.
/// </summary>
internal sealed class StreamGeneration
{
    private readonly ChangeStream _stream;
    private readonly FeedContext _context;
    private readonly Lock _lock;
    private readonly CancellationTokenSource _closing;
    private readonly Guid _feed;
    private readonly Signal _room = new();
    private Timestamp _wanted;

    public StreamGeneration(
        ChangeStream stream,
        FeedContext context,
        Lock streamLock,
        KeyspaceMap map,
        ChangeMerger merger,
        Guid feed,
        CancellationToken closing
    )
    {
        _stream = stream;
        _context = context;
        _lock = streamLock;
        _feed = feed;
        _closing = CancellationTokenSource.CreateLinkedTokenSource(closing);
        Map = map;
        Merger = merger;
        _wanted = merger.Position.Timestamp;
    }

    public KeyspaceMap Map { get; }

    public ChangeMerger Merger { get; }

    public required IReadOnlyList<RangeReading> Readings { get; set; }

    /// <summary>Completes when all readings of this generation and its predecessors have ended.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    /// <summary>Begins to follow the ranges. Called once.</summary>
    /// <param name="before">The end of the previous generation.</param>
    public void Start(Task before) =>
        Ended = Task.WhenAll([
            before,
            .. Readings.Select(reading =>
                _context.Nodes.Scheduler.RunAsync(() => reading.RunAsync(_closing.Token)).Unwrap()
            ),
        ]);

    public Task StopAsync() => _context.CancelAsync(_closing);

    /// <summary>Completes the request for the changes of a range.</summary>
    public RangeChanges Fill(RangeChanges template, int index)
    {
        lock (_lock)
        {
            var after = Merger.FrontierOf(index);
            return template with
            {
                After = after,
                ExpiredKey = Merger.ExpiredKeyOf(index),
                AtLeast = after < _wanted ? _wanted : Timestamp.Max,
                Feed = _feed,
                Hold = Merger.Position.CompleteUpTo,
            };
        }
    }

    public void Add(int index, RangeChangesResult answer)
    {
        lock (_lock)
        {
            Merger.Add(index, answer);
            RequestResolved(Merger.HighestWaiting);
        }

        _stream.NotifyReader();
    }

    /// <summary>Asks every range to confirm soon that it is complete up to a timestamp.</summary>
    public void RequestResolved(Timestamp resolved)
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        if (resolved <= _wanted)
            return;
        _wanted = resolved;
        for (var index = 0; index < Readings.Count; index++)
        {
            if (Merger.FrontierOf(index) < resolved)
                Readings[index].CancelWaitingCall();
        }
    }

    /// <summary>Marks the call of a reading as one that may be cancelled while it waits.</summary>
    public void BeginWaiting(int index, Action mark)
    {
        lock (_lock)
        {
            // A call that already asks for the wanted timestamp must not be cancelled before it has the answer.
            if (Merger.FrontierOf(index) >= _wanted)
                mark();
        }
    }

    public void EndWaiting(Action mark)
    {
        lock (_lock)
            mark();
    }

    /// <summary>
    /// Waits while too many bytes have been read and not delivered. A range without waiting changes may always be
    /// asked: otherwise the others' changes would never be complete.
    /// </summary>
    public async Task WaitForRoomAsync(int index, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task room;
            lock (_lock)
            {
                if (Merger.WaitingBytes < ChangeStream.MaxWaitingBytes || !Merger.HasWaiting(index))
                    return;
                room = _room.NextAsync();
            }

            await room.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Wakes the readings that wait for room, after a delivery.</summary>
    public void MakeRoom()
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        _room.Raise();
    }

    public void Replace(KeyspaceMap map) => _stream.Replace(this, map);

    public void End(Failure failure) => _stream.End(this, failure);
}
