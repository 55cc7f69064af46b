using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Sends the heartbeats of this node's leaders to the replicas of one other node. A few calls are under way at a time;
/// heartbeats that come meanwhile go together in the next. So an idle range costs one entry in a message, and a slow
/// call does not delay the others. A lease counts from when its heartbeat was made, so waiting here shortens it and
/// never lengthens it.
/// </summary>
/// <param name="send">Calls the node. Returns no answers if that is down.</param>
/// <param name="scheduler">Runs the calls.</param>
internal sealed class Heartbeats(Func<RangeHeartbeat[], Task<AppendAnswer[]>> send, IScheduler scheduler)
{
    /// <summary>Calls under way at a time.</summary>
    public const int MaxCalls = 4;

    private readonly AppendQueue<Waiting> _queue = new(MaxCalls, RangeHeartbeat.MaxPerCall);

    private readonly record struct Waiting(RangeHeartbeat Heartbeat, TaskCompletionSource<AppendAnswer?> Answer);

    /// <returns>The replica's answer; null when there is none.</returns>
    public Task<AppendAnswer?> SendAsync(RangeId range, AppendRequest heartbeat)
    {
        // What one range commits because of it must not delay the next answer.
        var answer = new TaskCompletionSource<AppendAnswer?>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (_queue.Add(new(new(range, heartbeat), answer)))
            _ = scheduler.RunAsync(SendAllAsync);
        return answer.Task;
    }

    private async Task SendAllAsync()
    {
        while (_queue.Take() is { } batch)
        {
            var answers = await CallAsync(Array.ConvertAll(batch, waiting => waiting.Heartbeat));
            for (var i = 0; i < batch.Length; i++)
                batch[i].Answer.SetResult(answers?[i]);
        }
    }

    /// <summary>Null when the call failed: then no replica answered.</summary>
    private async Task<AppendAnswer[]?> CallAsync(RangeHeartbeat[] heartbeats)
    {
        try
        {
            return await send(heartbeats) is { } answers && answers.Length == heartbeats.Length ? answers : null;
        }
        catch (Exception)
        {
            return null;
        }
    }
}
