using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>Gives a durable batch its metrics and log lines, whether an activation or a transaction wrote it.</summary>
internal sealed class AppendReports(MissingPaths missingPaths, DatabaseTime time, ILogger<SagaGrain> logger)
{
    public void Report(SagaEffect.Append append)
    {
        var (saga, now) = (append.After, time.GetUtcNow());
        SagaInstruments.Appended(append);
        missingPaths.Note(append);
        SagasLog.Appended(logger, saga.Id, append.Rows.Count, SagaJson.NameOf(saga.StatusAt(now)));
        if ((saga.IsHeld ? SagaIndexRow.StepOf(saga)?.Step.Name : saga.StuckIn) is { } stuck)
            SagasLog.Stuck(logger, saga.Id, stuck, saga.WhyHere(now));
    }
}
