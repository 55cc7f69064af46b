using GrainDb.Engine.Sagas;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Sagas;

/// <summary>
/// Transactions that bring a request to the saga's log past its activations. No activation is told of a commit, as if
/// every wake were lost.
/// </summary>
internal sealed class SimulatedCommits(World world, SagaProfile profile, SimulatedSagaLog log)
{
    /// <summary>How many have appended rows, as far as their callers know.</summary>
    public int Count { get; private set; }

    /// <summary>Tells <paramref name="done"/> what <see cref="SagaActivation.Propose"/> would.</summary>
    public void Commit(
        Func<Action<SagaVerdict>, SagaProposal> request,
        DateTimeOffset now,
        Action<SagaVerdict?> done
    ) =>
        log.Read(rows =>
        {
            if (rows is null)
            {
                done(null);
                return;
            }

            var events = rows.Select(row => SagaJson.Decode(row.Span));
            var state = rows.Count == 0 ? null : SagaState.Of(profile.DefinitionAfter(rows), events);
            var (batches, refusal) = TransactionAppends.Form(SagaRun.Id, state, log.FailedOverAt, now, [request]);
            if (refusal is not null)
                done(new SagaVerdict.Refused(refusal));
            else if (batches.Count == 0)
                done(new SagaVerdict.Already(IsRepeated: true));
            else
                Append(Join(state, batches), done);
        });

    /// <summary>The rows look newer than a failover, so no activation could hold the saga after them.</summary>
    private SagaEffect.Append Join(SagaState? before, IReadOnlyList<SagaEffect.Append> batches)
    {
        var first = SagaJson.Decode(batches[0].Rows[0].Span);
        if (before?.UpdatedAt < log.FailedOverAt && first is not SagaEvent.FailedOver)
            world.Fail($"the commit from row {batches[0].From} hides a forced failover");
        return batches[0] with { Rows = [.. batches.SelectMany(batch => batch.Rows)], After = batches[^1].After };
    }

    private void Append(SagaEffect.Append append, Action<SagaVerdict?> done) => log.Append(append, outcome =>
        {
            if (world.Trace.IsOn)
                world.Trace.Write(world, null, $"commit from row {append.From}: {outcome}");
            if (outcome == SagaAppendOutcome.Appended)
            {
                Count++;
                done(new SagaVerdict.Already(IsRepeated: false));
            }
            else if (outcome != SagaAppendOutcome.Unknown)
            {
                done(null);
            }
        });
}
