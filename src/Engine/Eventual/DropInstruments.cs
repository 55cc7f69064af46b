using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;

namespace GrainDb.Engine.Eventual;

/// <summary>Counts what eventual keyspaces drop at a bound, where no caller is there to be told.</summary>
internal static class DropInstruments
{
    public static readonly Counter<long> Conflicts = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.conflicts.dropped",
        "{conflict}",
        "Ended conflicts that newer ones pushed out of a replica's list, with the values of their losers."
    );

    public static readonly Counter<long> Hints = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.hints.expired",
        "{hint}",
        "Hints that were dropped because their targets did not take them in time."
    );
}
