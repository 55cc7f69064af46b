using GrainDb.Engine.Hosting;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Sends the records of this node's leaders to one other node. If more ranges write than calls may be under way, their
/// appends share calls. The ranges then commit in step, and their next batches are larger.
/// </summary>
/// <param name="sendMany">Calls the node.</param>
/// <param name="maxCalls">Calls under way at a time, without the late ones.</param>
/// <param name="time">Source of durations.</param>
internal sealed class SharedAppends(
    Func<RangeHeartbeat[], Task<AppendAnswer?[]>> sendMany,
    int maxCalls,
    TimeProvider time
)
{
    public const int MaxPerCall = 64;

    /// <summary>A larger append is worth a call of its own.</summary>
    public const int MaxSharedBytes = 32 << 10;

    /// <summary>After so long, a call or a replica that has not answered holds up no other range.</summary>
    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Behind a longer round trip or a slower disk, waiting for a call would cost more than it saves.
    /// </summary>
    public static readonly TimeSpan Near = TimeSpan.FromMilliseconds(2);

    /// <summary>Load makes answers slow, but hardly all of them for so long.</summary>
    public static readonly TimeSpan NearFor = TimeSpan.FromSeconds(30);

    private readonly AppendQueue<Waiting> _queue = new(maxCalls, MaxPerCall);

    /// <summary>When the node last stored records quickly; zero if it has failed to answer since.</summary>
    private long _quickAt;

    private bool IsNear => Volatile.Read(ref _quickAt) is not 0 and var at && time.GetElapsedTime(at) < NearFor;

    /// <param name="append">The append.</param>
    /// <param name="sendAlone">Calls its replica, and does not throw.</param>
    /// <returns>The replica's answer; null when there is none.</returns>
    public Task<AppendAnswer?> SendAsync(RangeHeartbeat append, Func<Task<AppendAnswer?>> sendAlone)
    {
        if (!IsNear || append.Append.Records.Length > MaxSharedBytes)
            return SendAloneAsync(sendAlone);
        var answer = new TaskCompletionSource<AppendAnswer?>();
        if (_queue.Add(new(append, sendAlone, answer)))
            CallNext();
        return answer.Task;
    }

    private async Task<AppendAnswer?> SendAloneAsync(Func<Task<AppendAnswer?>> send)
    {
        var began = time.GetTimestamp();
        var answer = await send().ConfigureAwait(false);
        if (answer is null)
            Volatile.Write(ref _quickAt, 0);
        else if (answer.Outcome == AppendOutcome.Accepted && time.GetElapsedTime(began) < Near)
            Volatile.Write(ref _quickAt, began);
        return answer;
    }

    private void CallNext()
    {
        try
        {
            if (_queue.Take() is { } batch)
                _ = RunAsync(batch);
        }
        catch (OutOfMemoryException)
        {
            while (_queue.TryDrop(out var append))
                append.Answer.SetResult(null);
        }
    }

    private async Task RunAsync(Waiting[] batch)
    {
        AppendAnswer?[]? answers = null;
        try
        {
            answers = await CallAsync(batch).ConfigureAwait(false);
        }
        catch (Exception)
        {
            Volatile.Write(ref _quickAt, 0);
        }

        for (var i = 0; i < batch.Length; i++)
            _ = AnswerAsync(
                batch[i],
                answers?.ElementAtOrDefault(i),
                isShared: batch.Length > 1 && answers is not null
            );
    }

    private async Task<AppendAnswer?[]> CallAsync(Waiting[] batch)
    {
        Task<AppendAnswer?[]> call;
        try
        {
            call = batch is [var only]
                ? Task.WhenAll([SendAloneAsync(only.SendAlone)])
                : sendMany(Array.ConvertAll(batch, each => each.Message));
            await ((Task)call)
                .WaitAsync(AnswerTimeout, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        }
        finally
        {
            CallNext(); // first, because the leader of a lone append applies its records on this thread
        }

        return await call.ConfigureAwait(false);
    }

    private static async Task AnswerAsync(Waiting append, AppendAnswer? answer, bool isShared)
    {
        try
        {
            if (!isShared)
                return;

            // What one range commits because of its answer must not delay the next answer.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            answer ??= await append.SendAlone().ConfigureAwait(false); // its replica was slow; appends may be repeated
        }
        finally
        {
            append.Answer.SetResult(answer);
        }
    }

    private readonly record struct Waiting(
        RangeHeartbeat Message,
        Func<Task<AppendAnswer?>> SendAlone,
        TaskCompletionSource<AppendAnswer?> Answer
    );
}
