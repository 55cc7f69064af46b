using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Shared;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Gives a typed query the order of whole texts. Entries and positions have only the beginning of a text, so the rows
/// whose texts begin alike form a tie, which is in the order of the further fields and the keys.
/// <para>
/// A page keeps its positions and its cursor, and only changes the rows: the n-th position of a tie gets the n-th row
/// of that tie in the whole order. So a page reads all of each tie that it touches, and needs no longer cursor.
/// If only some pages of a list did that, it would repeat rows and skip others. So the first page decides for all.
/// </para>
/// </summary>
/// <param name="query">Has an order.</param>
/// <param name="readFrom">Reads up to so many rows with their values, from a cursor on.</param>
internal sealed class LongTies(ParsedQuery query, Func<QueryPosition, int, Task<QueryResult>> readFrom)
{
    /// <summary>Most long texts tie with no other, so the first read beyond the page is short.</summary>
    private const int FirstRows = 16,
        Growth = 8;

    private readonly Ordering[] _order = query.Order;
    private long _bytes;

    /// <summary>Whether the last field descends, and with it the positions.</summary>
    private bool IsDescending => _order[^1].IsDescending;

    /// <summary>Whether a position is long enough to have a text that is cut.</summary>
    public static bool MayBeCut(int positionLength, int keyLength) =>
        positionLength - keyLength > QueryLimits.EntryFieldLength;

    /// <param name="page">Has the values of its rows.</param>
    /// <exception cref="GrainDbException">A tie is too large, or cannot be read.</exception>
    public async Task<List<ScanItem>> SortAsync(QueryResult page)
    {
        List<Row> rows = [.. page.Page.Items.Select(ToRow)];
        var count = rows.Count;
        if (rows is [.., { Tie: { } last }] && page.Next is { } next)
            rows.AddRange(await ReadTieAsync(next, last, endKey: null));

        var earlier = new List<Row>();
        if (rows is [{ Tie: { } tie } first, ..] && query.Request.From is { } cursor)
        {
            // A cursor without a snapshot has led to a new one, which the earlier rows must share.
            cursor = cursor with
            {
                ReadTimestamp = page.Page.ReadTimestamp,
                EntriesAt = page.EntriesAt,
                LenientMarks = page.LenientMarks,
            };
            if (BeginningOf(tie, cursor, page.HeadLength) is { } beginning)
                earlier = await ReadTieAsync(beginning, tie, first.Item.Key);
        }

        var sorted = earlier.Concat(rows).Order(Comparer<Row>.Create(Compare));
        return [.. sorted.Skip(earlier.Count).Take(count).Select(row => row.Item)];
    }

    /// <summary>The position before all rows of a tie; null unless the cursor lies within that tie.</summary>
    /// <param name="start">Where the fields of the order begin in a position.</param>
    private QueryPosition? BeginningOf(byte[] tie, QueryPosition cursor, int start)
    {
        var position = cursor.ResumeKey;
        if (cursor.IsSorted)
            tie = Inverted(tie);
        if (position.Length < start || !position.AsSpan(start).StartsWith(tie))
            return null;
        var behind = Enumerable.Repeat(byte.MaxValue, IsDescending ? KeyLimits.MaxKeyBytes + 1 : 0);
        return cursor with { ResumeKey = [.. position.AsSpan(0, start + tie.Length), .. behind] };
    }

    /// <summary>A sorted position inverts the fields that have the other direction.</summary>
    private byte[] Inverted(byte[] tie)
    {
        byte[] position = [.. tie];
        for (int at = 0, place = 0; at < tie.Length; place++)
        {
            for (var end = at + SortKey.LengthOf(tie.AsSpan(at)); at < end; at++)
                position[at] = _order[place].IsDescending == IsDescending ? tie[at] : (byte)~tie[at];
        }

        return position;
    }

    /// <summary>The rows of a tie from a position on, up to its end or to before a key.</summary>
    private async Task<List<Row>> ReadTieAsync(QueryPosition from, byte[] tie, ReadOnlyMemory<byte>? endKey)
    {
        var rows = new List<Row>();
        var limit = FirstRows;
        for (var next = from; next is not null; limit = Math.Min(Growth * limit, KeyLimits.MaxScanLimit))
        {
            var page = await readFrom(next, limit);
            foreach (var row in page.Page.Items.Select(ToRow))
            {
                if (!tie.SequenceEqual(row.Tie) || (endKey is { } end && end.Span.SequenceEqual(row.Item.Key.Span)))
                    return rows;
                rows.Add(row);
                _bytes += row.Item.Key.Length + row.Item.Value.Length;
                if (_bytes > QueryLimits.MaxTiedBytes)
                    throw new GrainDbException(TooLarge(row.Item));
            }

            next = page.Next;
        }

        return rows;
    }

    private static Failure TooLarge(ScanItem row) =>
        Failure.NotApplied(
            ErrorCode.RequestTooLarge,
            $"The order cannot place the key {ErrorText.Quote(row.Key.Span)}, because the values whose sorted string "
                + $"has the same first {QueryLimits.EntryFieldLength} bytes are more than "
                + $"{QueryLimits.MaxTiedBytes >> 20} MiB. Sort by a property that has the part which tells them apart."
        );

    private Row ToRow(ScanItem item)
    {
        var document = new Document(query.JsonOf(item.Value.Span), followsRefs: true);
        var keys = new byte[_order.Length][];
        var head = new List<byte>();
        byte[]? tie = null;
        Span<byte> cut = stackalloc byte[SortKey.MaxEntryBytes];
        foreach (var (place, ordering) in _order.Index())
        {
            keys[place] = cut[..ordering.WriteKey(document, cut)].ToArray();
            head.AddRange(keys[place]);
            if (keys[place] is not [SortKey.Text, .., _] || keys[place].Length < QueryLimits.EntryFieldLength + 2)
                continue;
            tie ??= [.. head];
            keys[place] = ordering.Field.WholeKeyOf(document);
        }

        return new(item, keys, tie);
    }

    private int Compare(Row one, Row other)
    {
        for (var place = 0; place < _order.Length; place++)
        {
            if (one.Keys[place].SequenceCompareTo(other.Keys[place]) is not 0 and var order)
                return _order[place].IsDescending ? -order : order;
        }

        return one.Item.Key.Span.SequenceCompareTo(other.Item.Key.Span) * (IsDescending ? -1 : 1);
    }

    /// <param name="Item">The row.</param>
    /// <param name="Keys">The whole sort key of each field.</param>
    /// <param name="Tie">The sort keys of its position, up to the first text that may be cut; null without one.</param>
    private sealed record Row(ScanItem Item, byte[][] Keys, byte[]? Tie);
}
