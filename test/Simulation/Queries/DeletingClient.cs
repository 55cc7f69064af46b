using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Queries;

/// <summary>
/// Deletes intervals, each step at any node. It sends a step with an idempotency key until it has an answer, as the
/// client over HTTP does, and one without a key only once, as a silo does. Each step has a writer of its own, by
/// which the judge knows its tombstones.
/// </summary>
internal sealed class DeletingClient(SimulatedCluster cluster, ClientProcess process, QueriedKeys keys)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    public void Start() =>
        process.Start(async () =>
        {
            while (cluster.AreThingsBreaking)
            {
                await process.PauseUpToAsync(1);
                await DeleteAsync(process.Any(["", "h", "h", "h1"]), process.Any(["h5", "i", "i", null]));
            }
        });

    private async Task DeleteAsync(string start, string? end)
    {
        var interval = new ScanQuery(
            QueriedKeys.Bytes(start),
            end is null ? default(ReadOnlyMemory<byte>?) : QueriedKeys.Bytes(end),
            Timestamp.Zero,
            Limit: 1,
            Reverse: false,
            KeysOnly: true,
            ResumeKey: null
        );
        var deletion = new AnsweredDeletion(new(interval.Start, interval.End), [.. keys.Acknowledged], []);
        keys.Deletions.Add(deletion);
        var hasKeys = process.Random.Next(2) == 0;
        do
        {
            var writer = ++keys.DeletionSteps;
            var stamp = hasKeys ? new IdempotencyStamp($"step-{writer}", default, default) : null;
            var step = await SendAsync(interval, stamp, writer);
            while (step is null && stamp is not null && cluster.AreThingsBreaking)
            {
                await process.PauseUpToAsync(0.1);
                step = await SendAsync(interval, stamp, writer);
            }

            if (step is null)
                return;
            if (
                stamp is not null
                && process.Random.Next(3) == 0
                && await SendAsync(interval, stamp, writer) is { } again
            )
                cluster.Expect(
                    again.IsRepeated && again.Timestamp == step.Timestamp,
                    $"the step of a deletion at {step.Timestamp} has taken effect again at {again.Timestamp}"
                );
            deletion.Steps.Add((step, writer, Continues: interval.ResumeKey is [_, ..]));
            interval = interval with { ResumeKey = step.ResumeKey };
        } while (interval.ResumeKey is not null);
    }

    /// <summary>Returns null if the step fails, or no answer comes.</summary>
    private async Task<DeletionStep?> SendAsync(ScanQuery interval, IdempotencyStamp? stamp, ulong writer)
    {
        return (await process.CallAsync(process.AnyNode(), "deletion", Timeout, StepAsync))?.SingleOrDefault();

        TransactWrite Sign(TransactWrite each) => each with { Write = each.Write with { Writer = writer } };

        async ValueTask<DeletionStep[]> StepAsync(NodeProcess node)
        {
            try
            {
                return
                [
                    await node.Requests.Transactions.DeleteRangeAsync(
                        QueriedKeys.Keyspace,
                        interval,
                        stamp,
                        request => request with { Writes = [.. request.Writes.Select(Sign)] },
                        Timeout,
                        CancellationToken.None
                    ),
                ];
            }
            catch (GrainDbException exception)
            {
                cluster.Expect(exception.Failure.Code != ErrorCode.Internal, $"a deletion fails: {exception.Message}");
                return [];
            }
        }
    }
}

/// <summary>The answered steps of a deletion, and <see cref="QueriedKeys.Acknowledged"/> when it began.</summary>
internal sealed record AnsweredDeletion(
    KeyInterval Interval,
    Timestamp[] Acknowledged,
    List<(DeletionStep Step, ulong Writer, bool Continues)> Steps
);
