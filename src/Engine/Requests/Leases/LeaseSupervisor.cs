using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Leases;

/// <summary>
/// Runs a <see cref="ReaperDriver"/> for each range of leases that this node leads. So every lease has a reaper,
/// without another election or more state. Without leases, it only looks at its copy of the catalog once a second.
/// </summary>
internal sealed partial class LeaseSupervisor(
    INodeSettings node,
    CatalogCache catalog,
    LocalRanges local,
    ILeaseRanges ranges,
    TimeProvider time,
    ILogger<LeaseSupervisor> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseBetweenWarnings = TimeSpan.FromSeconds(30);

    private static readonly Counter<long> Expired = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.lease.expired",
        "{lease}",
        "Leases that have ended because they were not renewed."
    );

    private volatile Dictionary<RangeLeader, (ReaperDriver Driver, Task Running)> _reapers = [];
    private (CatalogSnapshot? Of, RangeDescriptor[] Ranges) _found = (null, []);

    protected override TimeSpan Period => Interval;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        if (FindRanges() is [_, ..] found)
            Supervise(found, stopping);
        return Task.CompletedTask;
    }

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(node.Name);
        meter.CreateObservableGauge(
            "graindb.lease.live",
            () => _reapers.Values.Sum(reaper => reaper.Driver.Count),
            "{lease}",
            "Leases that are alive or still have keys, in the ranges that this node leads."
        );
        return meter;
    }

    protected override Task StoppedAsync() => Task.WhenAll(_reapers.Values.Select(reaper => reaper.Running));

    private RangeDescriptor[] FindRanges()
    {
        if (catalog.Current is { } snapshot && !ReferenceEquals(snapshot, _found.Of))
        {
            var names = snapshot.KeyspaceRows.Select(row => row.Keyspace.Name).Where(SystemKeyspaces.HasLeases);
            _found = (snapshot, [.. names.SelectMany(name => snapshot.FindActive(name)?.Ranges ?? [])]);
        }

        return _found.Ranges;
    }

    private void Supervise(RangeDescriptor[] found, CancellationToken stopping)
    {
        var reapers = _reapers.Where(each => !each.Value.Running.IsCompleted).ToDictionary();
        foreach (var range in found)
        {
            if (
                local.Find(range.Id) is { IsStopped: false } leader
                && !reapers.ContainsKey(leader)
                && !(LeaseFaults.FirstLeaderReaps && leader.Epoch.Value > 1)
            )
            {
                // A restore creates the keyspace anew, and a failover or recovery gives its range a successor.
                var created = _found.Of!.FindActive(range.Keyspace)!.Keyspace.CreatedAt;
                var history = new UInt128(created.Value, (ulong)range.Id.Value);
                var driver = new ReaperDriver(range.Keyspace, new LocalLeader(leader, history), ranges, Time);
                reapers[leader] = (driver, ReapAsync(leader, driver, stopping));
            }
        }

        _reapers = reapers;
    }

    /// <summary>After an exception the range gets a new reaper, which begins as after a change of the leader.</summary>
    private async Task ReapAsync(RangeLeader leader, ReaperDriver driver, CancellationToken stopping)
    {
        using var timer = new SharedTimer(ReaperDriver.Interval, Time);
        var warned = new Dictionary<ErrorCode, long>(); // so that an outage hides no internal error
        try
        {
            do
            {
                var round = await driver.RoundAsync(stopping);
                Expired.Add(round.Expired);
                if (
                    round.Failure is { } failure
                    && (
                        !warned.TryGetValue(failure.Code, out var at) || Time.GetElapsedTime(at) >= PauseBetweenWarnings
                    )
                )
                {
                    warned[failure.Code] = Time.GetTimestamp();
                    NotReaped(Logger, leader.Range, failure.Detail);
                }
            } while (await timer.WaitForNextTickAsync(stopping) && !leader.IsStopped);
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            Failed(Logger, exception, leader.Range);
        }
    }

    [LoggerMessage(
        2700,
        LogLevel.Warning,
        "range {Range}: an overdue lease or its keys are not deleted yet: {Reason} (if this repeats, make the "
            + "ranges of the lease and its keys available)"
    )]
    private static partial void NotReaped(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        2701,
        LogLevel.Error,
        "range {Range}: the reaper of leases failed, and begins again. Report it: this is a bug"
    )]
    private static partial void Failed(ILogger logger, Exception exception, RangeId range);

    private sealed class LocalLeader(RangeLeader leader, UInt128 history) : ILeaseLeader
    {
        /// <summary>Far more than a range renews in a round.</summary>
        private const int MaxChanges = 20_000;

        private static readonly byte[] Start = LeaseRows.StatePrefix.ToArray();
        private static readonly byte[] End = ScanQuery.EndOfPrefix(Start)!.Value.ToArray();

        public bool TakesRenewals => leader is { HasLease: true, NoRoomReason: null };

        public UInt128 History => history;

        public ValueTask<RangeChangesResult> ChangesAsync(Timestamp after, CancellationToken cancellationToken) =>
            leader.ChangesAsync(
                new RangeChanges
                {
                    After = after,
                    Generation = leader.Descriptor.Generation,
                    Start = Start,
                    End = End,
                    MaxChanges = MaxChanges,
                },
                cancellationToken
            );
    }
}
