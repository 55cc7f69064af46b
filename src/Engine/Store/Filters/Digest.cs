using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// What a query keeps of its matches in place of the rows, in bounded memory. Each range makes its own, and the node
/// merges them, so no value crosses the network.
/// </summary>
internal abstract class Digest
{
    /// <summary>How often it walks through a document.</summary>
    public abstract int Walks { get; }

    /// <summary>Whether a further range would probably be read in vain.</summary>
    public virtual bool IsFull => false;

    /// <summary>Null if the query wants rows, or only their number.</summary>
    public static Digest? Of(ValueFilter? filter) =>
        filter switch
        {
            { Entries: { } wanted } => new ComputedEntries(wanted, filter.IsLenient ? EntrySet.Lenient : EntrySet.Wide),
            { Order: { } order } => new BestRows(new QueryParser(isStored: true).ReadOrder(order.Fields), order),
            { GroupBy: not null } or { Sum: not null } => new GroupSums(
                new QueryParser(isStored: true).ReadGroupBy(filter.GroupBy),
                new QueryParser(isStored: true).ReadSum(filter.Sum)
            ),
            _ => null,
        };

    /// <summary>Reads a row that is not validated yet, and returns whether it would change the digest.</summary>
    public abstract bool Consider(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Adds the row that it has just considered. False if the page must end before it.</summary>
    public abstract bool TryKeep();

    /// <summary>Adds all of another digest, or nothing if the page must end before it.</summary>
    public abstract bool TryMerge(IReadOnlyList<DigestRow> rows);

    /// <summary>In their order.</summary>
    public abstract DigestRow[] ToRows();
}
