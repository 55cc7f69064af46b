using System.Globalization;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Time;

/// <summary>Refuses writes while timestamps are too far ahead of the nodes' wall clocks.</summary>
internal static class WriteRefusal
{
    /// <returns>What is wrong and what to do; null if writes are allowed.</returns>
    public static Failure? CheckWrite(HybridLogicalClock clock)
    {
        var lead = clock.Lead;
        if (lead <= DatabaseTime.MaxLead)
            return null;
        var wait = (lead - DatabaseTime.MaxLead) / DatabaseTime.CatchUpBeyondMaxLead;
        return Failure.NotApplied(
            ErrorCode.Unavailable,
            string.Create(
                CultureInfo.InvariantCulture,
                $"timestamps are {lead.TotalHours:0.0} h ahead of the nodes' clocks; "
                    + $"writes are refused beyond {DatabaseTime.MaxLead.TotalHours:0} h. If the clocks are wrong now, "
                    + $"correct them. If they were ahead before, writes resume in {wait.TotalHours:0.0} h."
            )
        );
    }
}
