using System.Collections.Concurrent;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Splits ranges that are led here when they are too large, or too busy for too long. A busy one is split in the middle
/// of its requests, unless most of them are for one key: that key would be as busy as before. A range that lies under
/// several rules is split where they meet.
/// </summary>
internal sealed class DueSplits(
    NodeOptions node,
    LocalRanges local,
    CatalogCache catalog,
    RangeSplits splits,
    TimeProvider time,
    ILogger<DueSplits> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>A key with this part of a range's requests keeps it from being split.</summary>
    public const double MostOfOneKey = 0.5;

    private static readonly TimeSpan Round = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(30);

    /// <summary>An operation waits for a split at a prefix.</summary>
    private static readonly TimeSpan PauseBeforeCut = TimeSpan.FromSeconds(3);

    // The process may have several nodes. Its processor time is shared out by their requests.
    private static readonly ConcurrentDictionary<string, double> RequestsPerSecond = new(StringComparer.Ordinal);

    private readonly Dictionary<RangeId, long> _busySince = [];
    private readonly Dictionary<RangeId, long> _failed = [];
    private (long At, TimeSpan Used) _last = (time.GetTimestamp(), Environment.CpuUsage.TotalTime);

    protected override TimeSpan Period => Round;

    protected override Task StoppedAsync()
    {
        RequestsPerSecond.TryRemove(node.DataDirectory, out _);
        return Task.CompletedTask;
    }

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var now = (At: Time.GetTimestamp(), Used: Environment.CpuUsage.TotalTime);
        var cores = (now.Used - _last.Used) / Time.GetElapsedTime(_last.At, now.At);
        _last = now;
        var rates = local
            .All.Where(leader => leader is { IsStopped: false, HasLease: true })
            .Select(leader => (Leader: leader, Rate: leader.RequestsPerSecond))
            .ToList();
        RequestsPerSecond[node.DataDirectory] = rates.Sum(entry => entry.Rate);
        var total = RequestsPerSecond.Values.Sum();
        foreach (var (leader, rate) in rates)
        {
            if (FindCut(leader) is { } cut)
            {
                await SplitAsync(leader, cut, "under several rules", PauseBeforeCut, stopping);
                continue;
            }

            var isBusy = node.SplitAboveCores > 0 && total > 0 && cores * rate / total > node.SplitAboveCores;
            if (!isBusy)
                _busySince.Remove(leader.Range);
            else if (!_busySince.TryGetValue(leader.Range, out var since))
                _busySince[leader.Range] = now.At;
            else if (
                Time.GetElapsedTime(since, now.At) >= node.SplitAfter
                && leader.Heat is { Share: < MostOfOneKey } heat
            )
                await SplitAsync(leader, heat.Middle.ToArray(), "busy", stopping);
            // Until a split is finished, the size and the middle are still those of both parts.
            if (
                leader is { IsStopped: false, Replica.UnfinishedSplit: null }
                && leader.Replica.GetFigures().BytesForSplit > node.MaxRangeBytes
            )
                await SplitAsync(leader, key: null, "large", stopping);
        }

        foreach (var gone in _busySince.Keys.Concat(_failed.Keys).Where(range => local.Find(range) is null).ToList())
        {
            _busySince.Remove(gone);
            _failed.Remove(gone);
        }
    }

    /// <summary>
    /// The middle one of the keys at which rules meet inside a range, so that both parts go on at once. Null while the
    /// range cannot be split.
    /// </summary>
    private byte[]? FindCut(RangeLeader leader) =>
        catalog.Current is { } snapshot
        && snapshot.FindRange(leader.Range) is { } range
        && snapshot.FindActive(range.Keyspace)?.CutsInside(range) is [_, ..] cuts
        && snapshot.FindSplit(range.Id) is null
        && snapshot.FindSplitInto(range.Id) is null
        && snapshot.FindMove(range.Id) is not { IsReached: false }
            ? cuts[cuts.Length / 2]
            : null;

    private Task SplitAsync(RangeLeader leader, byte[]? key, string why, CancellationToken stopping) =>
        SplitAsync(leader, key, why, PauseAfterFailure, stopping);

    private async Task SplitAsync(
        RangeLeader leader,
        byte[]? key,
        string why,
        TimeSpan pause,
        CancellationToken stopping
    )
    {
        if (_failed.TryGetValue(leader.Range, out var failed) && Time.GetElapsedTime(failed) < pause)
            return;
        if (
            catalog.Current is not { } snapshot
            || snapshot.FindRange(leader.Range) is not { } range
            || snapshot.FindActive(range.Keyspace) is null
            || (SystemNames.HasOwnData(range.Keyspace) && RangeSplits.SagaCuts(range) is [])
        )
            return;

        try
        {
            DueSplitsLog.Splitting(Logger, leader.Range, why);
            await splits
                .SplitAsync(leader, SystemNames.HasOwnData(range.Keyspace) ? null : key, stopping)
                .WaitAsync(stopping);
            _busySince.Remove(leader.Range);
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
        {
            _failed[leader.Range] = Time.GetTimestamp();
            DueSplitsLog.NotSplit(Logger, leader.Range, exception.Message);
        }
    }
}

/// <summary>Log messages of splits that nobody asked for: event ids 2420–2429.</summary>
internal static partial class DueSplitsLog
{
    [LoggerMessage(2420, LogLevel.Information, "range {Range} is {Why}, so it is split")]
    public static partial void Splitting(ILogger logger, RangeId range, string why);

    [LoggerMessage(2421, LogLevel.Information, "range {Range} is not split now: {Reason}")]
    public static partial void NotSplit(ILogger logger, RangeId range, string reason);
}
