using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Sends states from one node to one replica on another node. Only a few messages are on their way at a time. Requests
/// that arrive meanwhile wait, and are sent together in the next message, as writes of a log share a sync. So the
/// writes of many clients cost few messages.
/// <para>
/// The number of waiting bytes is limited. A request beyond the limit gets no answer, as if its message had been lost,
/// and a hint or a comparison delivers the state later. If a message gets no answer, the requests that wait behind it
/// get none either, because they would only wait as long again.
/// </para>
/// <para>
/// Requests in one message have the same replica, configuration and epoch, and share the answer. If the replica refuses
/// the message for lack of space or because of one state, each request is sent again alone, so that one does not fail
/// because of others. States may arrive out of order, which merging allows.
/// </para>
/// </summary>
/// <param name="send">Sends a message. It does not throw, and returns null if no answer came in time.</param>
/// <param name="schedule">
/// Runs an action soon on another thread. Requests that arrive before it runs are sent together.
/// </param>
/// <param name="room">Limits the bytes that wait for the node, for all of its replicas.</param>
/// <param name="maxBatchBytes">The most bytes of states in one message. A single larger request is sent alone.</param>
internal sealed class MergeLane(
    Func<MergeRequest, Task<MergeAnswer?>> send,
    Action<Action> schedule,
    MergeRoom room,
    int maxBatchBytes
)
{
    /// <summary>With two messages, the next one arrives while the replica still writes the first to disk.</summary>
    private const int MaxUnderWay = 2;

    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _waiting = new();
    private int _underWay;

    /// <summary>Sends a request, perhaps together with others.</summary>
    /// <returns>The answer; null if none came in time or too many bytes are waiting.</returns>
    public Task<MergeAnswer?> SendAsync(MergeRequest request)
    {
        var waiting = new Waiting(request);
        if (!room.TryTake(waiting.Bytes))
            return Task.FromResult<MergeAnswer?>(null);
        lock (_gate)
        {
            _waiting.Enqueue(waiting);
            if (_underWay == MaxUnderWay)
                return waiting.Task;
            _underWay++;
        }

        schedule(Start);
        return waiting.Task;
    }

    private void Start() => _ = SendAllAsync();

    private async Task SendAllAsync()
    {
        while (Next() is { Count: > 0 } batch)
        {
            var answer = await send(Combine(batch));
            if (answer is null)
                batch.AddRange(TakeAll());
            if (answer is { Outcome: EventualOutcome.Unable } && batch.Count > 1)
            {
                foreach (var waiting in batch)
                    Complete(waiting, await send(waiting.Request));
            }
            else
            {
                batch.ForEach(waiting => Complete(waiting, answer));
            }
        }
    }

    /// <returns>The next message; empty if no request waits. Then this sender ends.</returns>
    private List<Waiting> Next()
    {
        lock (_gate)
        {
            List<Waiting> batch = [];
            var bytes = 0L;
            while (
                _waiting.TryPeek(out var waiting)
                && (
                    batch.Count == 0
                    || (bytes + waiting.Bytes <= maxBatchBytes && waiting.CanShareMessageWith(batch[0]))
                )
            )
            {
                batch.Add(_waiting.Dequeue());
                bytes += waiting.Bytes;
            }

            if (batch.Count == 0)
                _underWay--;
            return batch;
        }
    }

    private List<Waiting> TakeAll()
    {
        lock (_gate)
        {
            List<Waiting> all = [.. _waiting];
            _waiting.Clear();
            return all;
        }
    }

    private static MergeRequest Combine(List<Waiting> batch) =>
        batch is [var only]
            ? only.Request
            : batch[0].Request with
            {
                Items = [.. batch.SelectMany(waiting => waiting.Request.Items)],
                Requests = [.. batch.SelectMany(waiting => waiting.Request.Requests)],
            };

    private void Complete(Waiting waiting, MergeAnswer? answer)
    {
        room.Give(waiting.Bytes);
        waiting.Complete(answer);
    }

    private sealed class Waiting(MergeRequest request)
    {
        private readonly TaskCompletionSource<MergeAnswer?> _answered = new();

        public MergeRequest Request => request;

        public long Bytes { get; } = request.Items.Sum(item => (long)item.Key.Length + item.State.Length);

        public Task<MergeAnswer?> Task => _answered.Task;

        public bool CanShareMessageWith(Waiting other) =>
            request.Replica == other.Request.Replica
            && request.Configuration == other.Request.Configuration
            && request.Epoch == other.Request.Epoch;

        public void Complete(MergeAnswer? answer) => _answered.TrySetResult(answer);
    }
}

/// <summary>
/// Limits the bytes of states that wait for one node or are on their way to it. A single request is always accepted if
/// no other one waits.
/// </summary>
/// <param name="bytes">The limit.</param>
internal sealed class MergeRoom(long bytes)
{
    private readonly Lock _gate = new();
    private long _taken;

    /// <summary>Reserves bytes.</summary>
    /// <returns>False if the limit is reached.</returns>
    public bool TryTake(long wanted)
    {
        lock (_gate)
        {
            if (_taken > 0 && _taken + wanted > bytes)
                return false;
            _taken += wanted;
            return true;
        }
    }

    /// <summary>Releases bytes.</summary>
    public void Give(long given)
    {
        lock (_gate)
            _taken -= given;
    }
}
