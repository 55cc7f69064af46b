using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Wal.Inspection;

/// <summary>What a node's manifest says of the files beside its logs.</summary>
/// <param name="HasJournal">Whether the journal must exist.</param>
/// <param name="Parked">The ranges whose tails are parked.</param>
/// <param name="Opened">The ranges whose directories must have files.</param>
internal sealed record ExpectedFiles(bool HasJournal, IReadOnlyList<RangeId> Parked, IReadOnlyList<RangeId> Opened)
{
    public static readonly ExpectedFiles Unknown = new(HasJournal: false, [], []);

    /// <summary>Why the manifest cannot be read; null if it can.</summary>
    public WalCorruptionException? Damage { get; init; }

    /// <summary>Names a type of records in a range's log; null if it is unknown.</summary>
    public Func<RangeId, byte, string?> NameOfType { get; init; } = (_, _) => null;
}

/// <summary>Inspects the journal and the parked tails of a node's data directory.</summary>
internal sealed class JournalInspection(
    IWalFileSystem files,
    string node,
    ExpectedFiles expected,
    TextWriter output,
    bool details
)
{
    private readonly string _journal = Path.Combine(node, Journal.FileName);

    public int Problems { get; private set; }

    /// <summary>Nodes before 0.4.0 have none.</summary>
    public bool HasJournal => expected.HasJournal || files.FileExists(_journal);

    public void OfNode()
    {
        var tails = ReadJournal();
        tails.ForEach(Print);
        if (HasJournal && Problems == 0)
            output.WriteLine(
                tails is []
                    ? $"ok {_journal} empty"
                    : $"ok {_journal} tails {tails.Count}: the next start writes them to their logs"
            );
        if (expected.Damage is { } damage)
            Problem(damage);
        foreach (var tail in expected.Parked.SelectMany(ReadParked))
        {
            Print(tail);
            output.WriteLine(
                $"ok {JournalTail.ParkedPath(node, tail.Place.Range)}: it goes to its log when that opens"
            );
        }
    }

    /// <summary>Tells whether the directory of a range is whole by itself, so that it can be copied.</summary>
    /// <param name="last">Its last segment.</param>
    public void OfReplica(string directory, SegmentScan last)
    {
        var parked = expected.Parked.Where(range => range == last.Header.Range).SelectMany(ReadParked);
        var own = parked.Concat(ReadJournal()).FirstOrDefault(tail => tail.Place.Replica == last.Header.Incarnation);
        if (own is null || RecordsOf(own).Count(record => record.Lsn > last.LastLsn) is not (> 0 and var lacking))
            return;
        Print(own);
        Problem(
            new(directory, 0, $"it lacks its last {lacking} records; a start or `graindb wal replay {node}` adds them")
        );
    }

    private static IEnumerable<WalRecord> RecordsOf(JournalTail tail) =>
        tail.Batches.SelectMany(WalRecordCodec.Enumerate);

    private List<JournalTail> ReadJournal()
    {
        if (!HasJournal)
            return [];
        var (tails, damage) = JournalReader.Read(files, _journal);
        if (damage is not null)
            Problem(damage);
        return tails;
    }

    private IEnumerable<JournalTail> ReadParked(RangeId range)
    {
        try
        {
            return [JournalTail.ReadParked(files, JournalTail.ParkedPath(node, range))];
        }
        catch (WalCorruptionException damage)
        {
            Problem(damage);
            return [];
        }
    }

    private void Problem(WalCorruptionException damage)
    {
        Problems++;
        output.WriteLine($"problem {damage.File} offset {damage.Offset}: {damage.Reason}");
    }

    private void Print(JournalTail tail)
    {
        if (!details)
            return;
        var (range, replica, segment, offset) = tail.Place;
        output.WriteLine(
            $"tail of range {range} incarnation {replica} for {WalFileNames.Segment(segment)} offset {offset}"
        );
        foreach (var record in RecordsOf(tail))
            output.WriteLine($"  {ReplicaInspection.Describe(record, expected.NameOfType(range, record.Type))}");
    }
}
