namespace GrainDb.Engine.Wal.Journals;

/// <summary>Deliberate errors of the journal. See <c>DeliberateError</c>.</summary>
internal static class JournalFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A frame counts as durable without its flush, so acknowledgements and dots leave too early.
        AnswerBeforeFlush = new(),
        // A lap is given up for overwriting before its tails are spilled.
        OverwriteBeforeSpill = new(),
        // A closed log drops its tail if it cannot see the segment, as if its replica had been deleted.
        DropUnseenTail = new(),
        // A slot is raised before the flush that it describes, so a power cut looks like damage.
        SlotBeforeFlush = new(),
        // A log or a journal that is shorter than its slot says counts as torn by the crash.
        TrustShortSegment = new(),
        // A log is truncated or replaced without a mark in the journal.
        TruncateBeforeMark = new();
}
