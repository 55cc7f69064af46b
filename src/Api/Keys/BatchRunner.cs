using System.Text;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Api.Keys;

/// <summary>The result of one step of a batch. Exactly one member is set.</summary>
/// <param name="Failure">Why it failed.</param>
/// <param name="Write">The result of a write.</param>
/// <param name="Read">The result of a read that found its key.</param>
/// <param name="EventualWrite">The result of a write to an eventual keyspace.</param>
/// <param name="EventualRead">
/// The result of a read of an eventual keyspace that found its key, with the decoded content.
/// </param>
internal readonly record struct BatchResult(
    Failure? Failure,
    WriteResult? Write,
    ReadResult? Read,
    EventualWriteResult? EventualWrite = null,
    (EventualReadResult Result, EventualContent Content)? EventualRead = null
);

/// <summary>
/// Runs the steps of one batch: those of the same key one after the other, those of different keys in parallel, at most
/// <see cref="MaxParallel"/> at once. Steps that have not begun at the deadline fail with outcome <c>notApplied</c>.
/// </summary>
internal sealed class BatchRunner(
    IKeyValueStore store,
    IEventualStore eventual,
    IEventualStates states,
    IReadOnlyList<BatchStep> steps,
    Timestamp notAfter,
    Deadline deadline,
    CancellationToken cancellationToken
)
{
    /// <summary>
    /// Most keys at the same time: enough to fill a commit batch, but too few to delay other requests.
    /// </summary>
    public const int MaxParallel = 32;

    /// <summary>Most bytes of values in one answer.</summary>
    public const long MaxReturnedBytes = 64 * 1024 * 1024;

    private readonly BatchResult[] _results = new BatchResult[steps.Count];
    private long _returnedBytes;

    public async Task<BatchResult[]> RunAsync()
    {
        var queues = GroupByKey();
        var next = -1;
        var workers = new Task[Math.Min(MaxParallel, queues.Count)];
        for (var i = 0; i < workers.Length; i++)
            workers[i] = WorkAsync();
        await Task.WhenAll(workers);
        return _results;

        async Task WorkAsync()
        {
            for (
                var queue = Interlocked.Increment(ref next);
                queue < queues.Count;
                queue = Interlocked.Increment(ref next)
            )
            {
                foreach (var index in queues[queue])
                    _results[index] = await RunAsync(steps[index]);
            }
        }
    }

    private List<List<int>> GroupByKey()
    {
        var queues = new List<List<int>>();
        var byKey = new Dictionary<(string Keyspace, string Key), List<int>>();
        for (var i = 0; i < steps.Count; i++)
        {
            var step = steps[i];
            if (step.Failure is not null)
            {
                _results[i] = new BatchResult(step.Failure, Write: null, Read: null);
                continue;
            }

            // Latin-1 gives every byte its own character, so equal strings are equal keys.
            var key = (step.Keyspace, Encoding.Latin1.GetString(step.Key));
            if (!byKey.TryGetValue(key, out var queue))
            {
                byKey.Add(key, queue = []);
                queues.Add(queue);
            }

            queue.Add(i);
        }

        return queues;
    }

    private async ValueTask<BatchResult> RunAsync(BatchStep step)
    {
        var left = deadline.Left;
        if (left == TimeSpan.Zero || cancellationToken.IsCancellationRequested)
            return Failed(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    "The timeout of the batch expired before this operation began."
                )
            );

        if (step.Eventual is { } keyspace)
            return await RunAsync(step, keyspace, left);
        if (step.Write is { } write)
        {
            var written = await store.WriteAsync(
                step.Keyspace,
                write,
                new WriteOptions(WriteLevel.Quorum, step.Idempotency) { NotAfter = notAfter },
                left,
                cancellationToken
            );
            return written.Failure is { } failure
                ? Failed(failure)
                : new BatchResult(Failure: null, written, Read: null);
        }

        var read = await store.ReadAsync(
            step.Keyspace,
            step.Key,
            step.AsOf,
            ReadConsistency.Linearizable,
            left,
            cancellationToken
        );
        if (read.Failure is { } refused)
            return Failed(refused);
        if (!read.Found)
            return Failed(KeyAnswers.NotFound(step.AsOf));
        return CheckSize(read.Value.Length) ?? new BatchResult(Failure: null, Write: null, read);
    }

    private async ValueTask<BatchResult> RunAsync(BatchStep step, KeyspaceDescriptor keyspace, TimeSpan left)
    {
        if (step.EventualWrite is { } write)
        {
            var written = await eventual.WriteAsync(
                step.Keyspace,
                write with
                {
                    NotAfter = notAfter,
                },
                EventualLevels.DefaultOf(keyspace),
                step.Idempotency,
                left,
                cancellationToken
            );
            return written.Failure is { } failure
                ? Failed(failure)
                : new BatchResult(Failure: null, Write: null, Read: null, written);
        }

        var read = await eventual.ReadAsync(
            step.Keyspace,
            step.Key,
            EventualLevels.DefaultOf(keyspace),
            left,
            cancellationToken
        );
        if (read.Failure is { } refused)
            return Failed(refused);
        var content = states.Read(keyspace.Conflict, read.State, read.Now);
        return content.Exists
            ? CheckSize(content.Values.Sum(value => (long)value.Value.Length))
                ?? new BatchResult(Failure: null, Write: null, Read: null, EventualWrite: null, (read, content))
            : Failed(KeyAnswers.NotFound(Timestamp.Zero));
    }

    private BatchResult? CheckSize(long bytes) =>
        Interlocked.Add(ref _returnedBytes, bytes) > MaxReturnedBytes
            ? Failed(
                Failure.NotApplied(
                    ErrorCode.RequestTooLarge,
                    $"The values of this batch have more than {MaxReturnedBytes} bytes; "
                        + "read this one in another request."
                )
            )
            : null;

    private static BatchResult Failed(Failure failure) => new(failure, Write: null, Read: null);
}
