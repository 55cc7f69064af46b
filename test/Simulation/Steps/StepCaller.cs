using System.Collections.Frozen;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Simulation.Clients;

namespace GrainDb.Simulation.Steps;

/// <summary>
/// Runs sagas, and calls their service as <c>HttpSagaService</c> does. Requests are duplicated and late, responses are
/// lost, a saga is cancelled during a call, and a request arrives after the step's records were deleted.
/// </summary>
internal sealed class StepCaller(StepService service)
{
    private readonly List<Task> _late = [];

    private ClientProcess Process => service.Process;

    private Random Random => Process.Random;

    private DateTimeOffset Now => Process.Time.GetUtcNow();

    public async Task RunAsync(StepSaga saga)
    {
        // No call counts as under way, as in an activation that has replaced another one.
        while (SagaMachine.Next(saga.State, Now, FrozenSet<string>.Empty) is [var next, ..])
        {
            if (next is SagaAction.Append append)
                saga.Append(append.Row);
            else if (next is not SagaAction.Call call)
                await Process.PauseUpToAsync(0.2);
            else if (call.IsUndo || Random.Next(2) == 0)
                await AttemptAsync(saga, call);
            else
                await CancelDuringAsync(saga, call);
        }

        await Task.WhenAll(_late);
        _late.Clear();
        if (Random.Next(4) == 0)
            await CallAfterRetentionAsync(saga);
    }

    private async Task CancelDuringAsync(StepSaga saga, SagaAction.Call call)
    {
        _late.Add(AttemptAsync(saga, call));
        await Process.PauseUpToAsync(Process.Any([0.01, 0.1]));
        if (saga.State.Find(StepSaga.Step).Status == SagaStepStatus.Scheduled && !saga.State.IsBackward)
            saga.Append(new SagaEvent.CancelRequested(Now, "customer", ""));
    }

    private async Task AttemptAsync(StepSaga saga, SagaAction.Call attempt)
    {
        var result = await CallAsync(saga, SagaCall.Of(saga.State, attempt.Step, attempt.IsUndo, attempt.Attempt));
        if (SagaMachine.Judge(saga.State, attempt, result, Now, Random.NextDouble()) is { } row)
            saga.Append(row);
    }

    private async Task<SagaCallResult> CallAsync(StepSaga saga, SagaCall call)
    {
        bool? isTransactional = Random.Next(4) == 0 ? null : true;
        if (EffectDecision.NeedsRecordsFirst(call, isTransactional))
        {
            var recorded = await service.DecideAsync(saga, call, rows =>
                EffectDecision.BeforeExternalCall(saga.Keys, rows, call, StepService.MayRun)
            );
            if (!ReferenceEquals(recorded, StepService.MayRun))
                return recorded;
        }

        if (Random.Next(3) == 0)
            _late.Add(RepeatAsync(saga, call.Action));
        var response = await service.RespondAsync(saga, call.Action);

        // The response is lost, or the node dies before it reads the records.
        if (Random.Next(4) == 0)
            response = StepService.Unknown;
        if (Random.Next(6) == 0)
            return StepService.Unknown;
        if (!EffectDecision.NeedsRecordsAfter(call, response, isTransactional))
            return response;
        return await service.DecideAsync(saga, call, rows =>
            EffectDecision.AfterHttpCall(saga.Keys, rows, call, response, isTransactional)
        );
    }

    private async Task RepeatAsync(StepSaga saga, string action)
    {
        await Process.PauseUpToAsync(Process.Any([0.002, 0.1]));
        await service.RespondAsync(saga, action);
    }

    private async Task CallAfterRetentionAsync(StepSaga saga)
    {
        await Process.CallAsync<object>(Process.AnyNode(), "forget", TimeSpan.FromSeconds(20), async node =>
        {
            var (participant, cutoff) = (node.Requests.Participant, node.Timestamps.Now());
            await participant.ForgetAsync(saga.Keys.Rows, [(saga.Id, StepSaga.Step)], cutoff, CancellationToken.None);
            return "done";
        });
        await service.RespondAsync(saga, "add");
    }
}
