using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Asks the other replicas for what a write needs before it is evaluated: whether the request has already taken effect,
/// and the state that a removal must remove. It asks all at once, and stops waiting after the first sufficient answer.
/// If it fails, the write certainly did not happen.
/// </summary>
internal sealed class WriteInquiry(
    EventualReplica replica,
    IEventualTransport transport,
    TimeProvider time,
    PartitionConfiguration configuration
)
{
    private readonly List<ReplicaDescriptor> _others = [.. configuration.All.Where(other => other.Id != replica.Id)];

    /// <summary>Completes when all calls have ended and late answers have been merged.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Asks whether a request has already taken effect, because this replica replaces one that lost its records. A
    /// result travels with its state. So if no other replica has the result, none has the state either, unless it came
    /// by a comparison.
    /// </summary>
    /// <param name="idempotency">The request.</param>
    /// <param name="among">The replicas to ask: at level local those of this region.</param>
    /// <param name="timeout">How long to wait for answers.</param>
    /// <returns>Null if the answer is known, otherwise the reason why not.</returns>
    public async Task<Failure?> AskForRequestAsync(
        IdempotencyStamp idempotency,
        PartitionConfiguration among,
        TimeSpan timeout
    )
    {
        var asked = _others.FindAll(other => among.Contains(other.Id));
        var answers = await AskAllAsync(
            asked,
            other =>
                transport.FindRequestAsync(
                    replica.Partition,
                    other,
                    new RequestQuery(other.Id, configuration.Version, idempotency.Key)
                    {
                        OtherKey = idempotency.OtherKey,
                    }
                ),
            answer => answer?.Result is not null,
            timeout
        );
        if (answers.Find(answer => answer?.Result is not null)?.Result is { } known)
        {
            var own = await replica.MergeAsync(
                new MergeRequest(replica.Id, configuration.Version, replica.Standing.Epoch, []) { Requests = [known] }
            );
            return own.Outcome == EventualOutcome.Done ? null : ToFailure(isOld: false, own.Detail, "");
        }

        return answers.Count == asked.Count && answers.TrueForAll(answer => answer is { Outcome: EventualOutcome.Done })
            ? null
            : ToFailure(
                answers.Exists(answer => answer is { Outcome: EventualOutcome.OldConfiguration }),
                refusal: null,
                "the coordinating replica lost its records of requests, "
                    + "and not all other replicas said whether this one has taken effect"
            );
    }

    /// <summary>
    /// Fetches the state that a removal must remove. If all other replicas have answered, the part that is still
    /// missing no longer exists: it was collected or lost. So it asks other regions at level local too: the context may
    /// come from there.
    /// </summary>
    /// <param name="write">The removal.</param>
    /// <param name="timeout">How long to wait for answers.</param>
    /// <returns>Null if the removal can be carried out, otherwise the reason why it might have no effect.</returns>
    public async Task<Failure?> CatchUpAsync(EventualWrite write, TimeSpan timeout)
    {
        var fetched = await AskAllAsync(
            _others,
            async other =>
                await FetchAsync(other, write.Key) with
                {
                    IsEnough = !await replica.LacksWhatGoesAsync(write),
                },
            each => each.IsEnough,
            timeout
        );
        return
            !await replica.LacksWhatGoesAsync(write)
            || (fetched.Count == _others.Count && fetched.TrueForAll(each => each.IsTaken))
            ? null
            : ToFailure(
                fetched.Exists(each => each.IsOld),
                fetched.Find(each => each.Refusal is not null).Refusal,
                "this replica lacks writes that the context has seen, and not all other replicas responded"
            );
    }

    private async Task<Fetched> FetchAsync(ReplicaDescriptor from, ReadOnlyMemory<byte> key)
    {
        var answer = transport.IsReachable(from.Node)
            ? await transport.ReadAsync(replica.Partition, from, new StateRequest(from.Id, configuration.Version, key))
            : null;
        if (answer is not { Outcome: EventualOutcome.Done })
            return new(IsTaken: false, answer is { Outcome: EventualOutcome.OldConfiguration }, Refusal: null);
        if (answer.State.IsEmpty)
            return new(IsTaken: true, IsOld: false, Refusal: null);
        var own = await replica.MergeAsync(
            new MergeRequest(replica.Id, configuration.Version, answer.Epoch, [new(key, answer.State)])
        );
        return new(
            own.Outcome == EventualOutcome.Done,
            IsOld: false,
            own.Outcome == EventualOutcome.Done ? null : own.Detail
        );
    }

    /// <summary>Asks replicas, all at once.</summary>
    /// <returns>The answers until one was sufficient or the time was up.</returns>
    private async Task<List<T>> AskAllAsync<T>(
        List<ReplicaDescriptor> asked,
        Func<ReplicaDescriptor, Task<T>> ask,
        Func<T, bool> isEnough,
        TimeSpan timeout
    )
    {
        List<Task<T>> waiting = [.. asked.Select(ask)];
        Ended = Task.WhenAll([Ended, .. waiting]);
        List<T> answers = [];
        using var enough = new CancellationTokenSource();
        var deadline = Task.Delay(timeout, time, enough.Token);
        while (waiting.Count > 0)
        {
            var first = await Task.WhenAny([.. waiting, deadline]);
            if (waiting.FindIndex(task => task == first) is var answered and >= 0)
            {
                answers.Add(await waiting[answered]);
                waiting.RemoveAt(answered);
            }

            if (first == deadline || isEnough(answers[^1]))
                break;
        }

        enough.Cancel(); // synchronously, unlike CancelAsync
        return answers;
    }

    /// <summary>
    /// Creates the failure. A newer configuration has priority, because it may have other replicas to ask.
    /// </summary>
    /// <param name="isOld">Whether another replica knows a newer configuration.</param>
    /// <param name="refusal">Why this replica did not merge another one's state; null if it did.</param>
    /// <param name="otherwise">The reason if neither applies.</param>
    private Failure ToFailure(bool isOld, string? refusal, string otherwise) =>
        isOld || configuration.Version < replica.Standing.Configuration
            ? Failure.NotApplied(ErrorCode.RangeMoved, "the partition has a newer configuration")
            : Failure.NotApplied(
                ErrorCode.Unavailable,
                refusal is null
                    ? $"{otherwise}; this attempt did nothing"
                    : $"this replica cannot merge the others' states: {refusal}; this attempt did nothing"
            );

    /// <summary>The result of fetching another replica's state.</summary>
    /// <param name="IsTaken">Whether this replica has all of it.</param>
    /// <param name="IsOld">Whether the other replica knows a newer configuration.</param>
    /// <param name="Refusal">Why this replica did not merge the state; null if it did or there was none.</param>
    /// <param name="IsEnough">Whether this replica had all that the removal needs afterwards.</param>
    private readonly record struct Fetched(bool IsTaken, bool IsOld, string? Refusal, bool IsEnough = false);
}
