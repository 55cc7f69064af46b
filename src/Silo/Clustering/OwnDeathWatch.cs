using GrainDb.Engine.Jobs;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Looks for the silo's own death in the membership table, while its node is not ready. No other silo tells a dead one.
/// Orleans reads the table only every 5 s, and less often after reads have failed.
/// </summary>
internal sealed class OwnDeathWatch(
    DetachableTable table,
    IClusterView node,
    ILocalSiloDetails self,
    SiloLoss loss,
    TimeProvider time,
    ILogger<OwnDeathWatch> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    protected override TimeSpan Period => Interval;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (!loss.Reason.IsCompleted && !await IsReadyAsync(stopping))
            await OverlappingAttempts.UntilAsync(IsDecidedAsync, Time, stopping);
    }

    private async Task<bool> IsReadyAsync(CancellationToken cancellationToken) =>
        await node.GetReadinessAsync(readsSuffice: true, cancellationToken) is null;

    /// <summary>Whether the node is ready again, or dead.</summary>
    private async Task<bool> IsDecidedAsync(CancellationToken cancellationToken)
    {
        if (await IsReadyAsync(cancellationToken))
            return true;
        try
        {
            if (
                (await table.PeekAsync(cancellationToken)).TryGet(self.SiloAddress)
                is not { Item1.Status: SiloStatus.Dead }
            )
                return false;
        }
        catch (Exception)
        {
            return false; // Orleans logs it when the table fails
        }

        loss.Report(SiloLoss.DeclaredDead);
        return true;
    }
}
