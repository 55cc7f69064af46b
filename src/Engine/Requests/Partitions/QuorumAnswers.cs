using GrainDb.Engine.Time;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Waits for the replicas of a partition, so that a silent one does not cost its timeout for each page.
/// </summary>
internal static class QuorumAnswers
{
    /// <summary>How long the others may take after a quorum. They may have writes that reached no quorum.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(200);

    /// <param name="requests">The calls.</param>
    /// <param name="isQuorum">Whether some answers are enough.</param>
    /// <param name="time">Measures the grace.</param>
    /// <param name="awaitsOthers">Whether to wait a little for the others, which a user's request does not.</param>
    /// <returns>The answers that came in time; null if all together are no quorum.</returns>
    public static async Task<T[]?> CollectAsync<T>(
        IEnumerable<Task<T>> requests,
        Predicate<T[]> isQuorum,
        TimeProvider time,
        bool awaitsOthers = true
    )
    {
        var calls = requests.ToArray();

        // Task.WhenEach would continue on the thread pool, where the simulator cannot follow.
        for (var waiting = calls.ToList(); waiting.Count > 0; )
        {
            waiting.Remove(await Task.WhenAny(waiting));
            if (!isQuorum(await AnsweredAsync()))
                continue;
            if (awaitsOthers)
            {
                Task all = Task.WhenAll(calls);
                await all.WaitAsync(Grace, time).Quietly();
            }

            return await AnsweredAsync();
        }

        return null;

        Task<T[]> AnsweredAsync() => Task.WhenAll(calls.Where(call => call.IsCompleted));
    }
}
