using GrainDb.Engine.Jobs;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Node;

/// <summary>
/// Keeps file descriptors free for logs, connections and the runtime. The files of runs stay open only while enough
/// are. It warns of a low limit, and when closing those files does not help.
/// </summary>
internal sealed partial class DescriptorWatch(RunStorage runs, TimeProvider time, ILogger<DescriptorWatch> logger)
    : BackgroundLoop(time, logger)
{
    private const int LowLimit = 4096;

    /// <summary>With fewer free ones, the node keeps no run open.</summary>
    private const int FreeToCloseRuns = 64;

    private static readonly TimeSpan Reminder = TimeSpan.FromMinutes(10);

    private int _limit;
    private long? _loggedAt;

    public override LoopStage Stage => LoopStage.Replicas;

    protected override TimeSpan Period => TimeSpan.FromSeconds(1);

    protected override bool BeginsAtOnce => true;

    protected override Task StartedAsync(CancellationToken cancellationToken)
    {
        runs.OpenFiles.MayGrow = static () => Descriptors.HasFree(Descriptors.AmpleFree);
        Descriptors.RanOut += CloseRuns;
        return Task.CompletedTask;
    }

    protected override Task StoppedAsync()
    {
        Descriptors.RanOut -= CloseRuns;
        return Task.CompletedTask;
    }

    protected override Task RoundAsync(CancellationToken stopping)
    {
        var limit = Descriptors.Limit;
        if (limit != _limit && limit < LowLimit)
            LimitIsLow(Logger, limit, LowLimit);
        _limit = limit;
        if (Descriptors.HasFree(FreeToCloseRuns))
            return Task.CompletedTask;
        Descriptors.CloseIdleFiles();
        if (
            !Descriptors.HasFree(Descriptors.LeastFree)
            && !(_loggedAt is { } last && Time.GetElapsedTime(last) < Reminder)
        )
        {
            _loggedAt = Time.GetTimestamp();
            AreShort(Logger, Descriptors.Advice);
        }

        return Task.CompletedTask;
    }

    [LoggerMessage(
        1170,
        LogLevel.Warning,
        "the process may have only {Limit} files open; raise that to {Wanted} or more with ulimit -n or LimitNOFILE"
    )]
    private static partial void LimitIsLow(ILogger logger, int limit, int wanted);

    [LoggerMessage(
        1171,
        LogLevel.Error,
        "the node opens no further range, because {Reason} (see docs/operations/disks.md#open-files)"
    )]
    private static partial void AreShort(ILogger logger, string reason);

    private void CloseRuns(object? sender, EventArgs arguments) => runs.OpenFiles.CloseAll();
}
