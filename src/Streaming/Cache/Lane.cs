using Orleans.Streams;

namespace GrainDb.Providers.Cache;

/// <summary>The rows of one stream in the order of their arrival, with the cursors of its subscribers.</summary>
internal sealed class Lane(StreamId stream)
{
    private readonly List<CachedRow> _rows = [];
    private readonly HashSet<Cursor> _cursors = [];
    private (long Version, int Index) _nextToken;

    /// <summary>The agent has been told of the rows before this position.</summary>
    private long _told;

    /// <summary>Before these positions it was told once, and twice, without opening a cursor.</summary>
    private (long Once, long Twice) _ignored;

    public StreamId Stream => stream;

    public long Start { get; private set; }

    public long End => Start + _rows.Count;

    public bool IsEmpty => _rows.Count == 0;

    public IReadOnlyCollection<Cursor> Cursors => _cursors;

    /// <summary>What Orleans gave up. These rows stay until they are listed, also without a cursor.</summary>
    public List<Delivery> Skipped { get; } = [];

    /// <summary>Whether only the agent can bring it further.</summary>
    public bool WaitsForAgent => _cursors.Count == 0 ? _ignored.Twice < End : _cursors.Any(cursor => cursor.CanMove);

    public CachedRow? At(long position) => position >= Start && position < End ? _rows[(int)(position - Start)] : null;

    public IEnumerable<CachedRow> From(long position) => _rows.Skip((int)Math.Max(0, position - Start));

    /// <summary>
    /// A token has the row's version. A row that appears late, as after a failover, gets the next token of the newest
    /// version instead, so that tokens still grow.
    /// </summary>
    public void Add(CachedRow row)
    {
        if (row.Version > _nextToken.Version)
            _nextToken = (row.Version, 0);
        (row.Position, row.Token) = (End, new(_nextToken.Version, _nextToken.Index));
        _nextToken.Index += Math.Max(1, row.Events);
        _rows.Add(row);
    }

    /// <summary>Without a token, a cursor begins after all rows: they were committed before it subscribed.</summary>
    public long PositionOf(StreamSequenceToken? token) =>
        token is null ? End : _rows.Find(row => row.Token.CompareTo(token) >= 0)?.Position ?? End;

    public void Open(Cursor cursor)
    {
        _cursors.Add(cursor);
        _ignored = default;
    }

    public void Close(Cursor cursor)
    {
        _cursors.Remove(cursor);
        _ignored = default;
    }

    /// <summary>
    /// The rows that wake the stream in the agent. If it does not know the stream, its subscribers begin at the first
    /// of these.
    /// </summary>
    public IEnumerable<CachedRow> Tell()
    {
        var news = From(_told);
        if (_told > Start && (_told == End || !_cursors.Any(cursor => cursor.HasMoved)))
            news = news.Prepend(_rows[0]);
        (_told, _ignored) = (End, (End, _ignored.Once));
        return news;
    }

    /// <summary>Removes the first rows that nobody needs any more.</summary>
    public List<CachedRow> TakeFinished()
    {
        Skipped.RemoveAll(delivery => delivery.IsListed);
        var end = Math.Min(_told, _cursors.Count > 0 ? _cursors.Min(cursor => cursor.Holds) : EndOfUnwanted());
        foreach (var delivery in Skipped)
            end = Math.Min(end, delivery.Rows[0].Position);

        var finished = _rows.GetRange(0, (int)Math.Max(0, end - Start));
        _rows.RemoveRange(0, finished.Count);
        Start += finished.Count;
        return finished;
    }

    /// <summary>
    /// A lane without cursors need not be without subscribers. The agent forgets a stream whose last subscriber leaves
    /// while it asks for the others, and an exception can end its loop over streams. So it is told again. If it then
    /// does not ask, it knows that the stream has no subscriber.
    /// </summary>
    private long EndOfUnwanted() => From(_ignored.Twice).FirstOrDefault(row => !row.WasRead)?.Position ?? End;
}
