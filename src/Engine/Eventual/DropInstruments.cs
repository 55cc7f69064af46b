using System.Diagnostics.Metrics;

namespace GrainDb.Engine.Eventual;

/// <summary>Counts what eventual keyspaces drop at a bound, where no caller is there to be told.</summary>
internal static class DropInstruments
{
    private static readonly Meter Meter = new("GrainDb");

    public static readonly Counter<long> Conflicts = Meter.CreateCounter<long>(
        "graindb.eventual.conflicts.dropped",
        "{conflict}",
        "Ended conflicts that newer ones pushed out of a replica's list, with the values of their losers."
    );

    public static readonly Counter<long> Hints = Meter.CreateCounter<long>(
        "graindb.eventual.hints.expired",
        "{hint}",
        "Hints that were dropped because their targets did not take them in time."
    );
}
