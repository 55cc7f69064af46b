using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Journals;

/// <summary>
/// A log up to one of its events. A clearing or a lost write lets other events take the same numbers. So only a log
/// that has the same append at this number has the same events up to here.
/// </summary>
/// <param name="Count">The number of events, and so that of the last one.</param>
/// <param name="AppendId">The id of the append that wrote the last one.</param>
internal sealed record Position(int Count, string AppendId)
{
    public static readonly Position Start = new(0, "");
}

/// <summary>The end of a log, and the version that its row <c>head</c> has while the log ends there.</summary>
internal sealed record Head(Position End, string Version)
{
    public static readonly Head Absent = new(Position.Start, RowVersion.Absent);
}
