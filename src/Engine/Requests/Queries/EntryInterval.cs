using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>The entries from a start to before an end. Lists of them ascend, and do not overlap.</summary>
internal readonly record struct EntryInterval(byte[] Start, byte[] End)
{
    public bool IsEmpty => Start.SequenceCompareTo(End) >= 0;

    public static EntryInterval Of(byte[] prefix) => new(prefix, ScanQuery.EndOfPrefix(prefix)!.Value.ToArray());

    /// <summary>Neighbours stay apart, so that each single value keeps its own interval.</summary>
    public static List<EntryInterval> Unite(IEnumerable<EntryInterval> intervals)
    {
        var united = new List<EntryInterval>();
        foreach (var each in intervals.Where(each => !each.IsEmpty).OrderBy(each => each.Start, ByteOrder.Instance))
        {
            if (united is not [.., var last] || last.End.SequenceCompareTo(each.Start) <= 0)
                united.Add(each);
            else if (last.End.SequenceCompareTo(each.End) < 0)
                united[^1] = last with { End = each.End };
        }

        return united;
    }

    /// <summary>Null stands for all entries.</summary>
    public static List<EntryInterval>? Intersect(List<EntryInterval>? some, List<EntryInterval>? others)
    {
        if (some is null || others is null)
            return some ?? others;
        var common = new List<EntryInterval>();
        for (int one = 0, other = 0; one < some.Count && other < others.Count; )
        {
            if (some[one].Within(others[other]) is { IsEmpty: false } both)
                common.Add(both);
            if (some[one].End.SequenceCompareTo(others[other].End) < 0)
                one++;
            else
                other++;
        }

        return common;
    }

    public EntryInterval Within(EntryInterval other) =>
        new(
            Start.SequenceCompareTo(other.Start) > 0 ? Start : other.Start,
            End.SequenceCompareTo(other.End) < 0 ? End : other.End
        );

    /// <summary>The same entries under a mark of <see cref="LenientEntries"/>. An end can be the next mark.</summary>
    public EntryInterval WithMark(byte mark) =>
        new(LenientEntries.WithMark(Start, mark), LenientEntries.WithMark(End, (byte)(mark + End[0] - Start[0])));

    /// <summary>What a scan has left at its resume key.</summary>
    public EntryInterval From(byte[] resumeKey, bool isReverse) =>
        Within(isReverse ? this with { End = resumeKey } : this with { Start = resumeKey });
}

/// <summary>
/// Entries whose positions in the answer are the entries themselves, with one head replaced by another.
/// </summary>
/// <param name="Positions">Those that are left to read.</param>
/// <param name="StoredHead">All its entries begin so.</param>
/// <param name="Head">All its positions begin so.</param>
internal sealed record EntrySource(EntryInterval Positions, byte[] StoredHead, byte[] Head)
{
    public EntryInterval Entries => new(Move(Positions.Start, Head, StoredHead), Move(Positions.End, Head, StoredHead));

    public static EntrySource Of(EntryInterval entries, byte[] storedHead, byte[] head) =>
        new(new(Move(entries.Start, storedHead, head), Move(entries.End, storedHead, head)), storedHead, head);

    public byte[] PositionOf(ReadOnlySpan<byte> entry) => Move(entry, StoredHead, Head);

    /// <summary>Only the end of a source can lack its head.</summary>
    private static byte[] Move(ReadOnlySpan<byte> bytes, byte[] from, byte[] to) =>
        bytes.StartsWith(from) ? [.. to, .. bytes[from.Length..]] : EntryInterval.Of(to).End;
}
