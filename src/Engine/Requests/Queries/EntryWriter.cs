using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Commits entries together with the <see cref="ProgressRow"/>, on the condition that nobody else has written that row.
/// After any failure the indexer needs a new writer, which reads the row again.
/// </summary>
internal sealed class EntryWriter(CatalogIndex index, IndexContext context)
{
    /// <summary>Whether each entry is put, or else deleted. A long step can meet a key twice.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, bool> _changes = new(KeyComparer.Instance);
    private int _bytes;

    /// <summary>The stored row.</summary>
    public ProgressRow Row { get; private set; } =
        new(context.Clock.Now(), Timestamp.Zero, Built: [])
        {
            NarrowFrom = IndexFaults.BuildsNarrow ? [] : null,
            StrictFrom = context.MayBeLenient && !IndexFaults.NeedsWidening ? null : [],
        };

    /// <summary>A timestamp at which <see cref="Row"/> was current.</summary>
    public Timestamp SeenAt { get; private set; }

    /// <summary>Of the stored row; zero if there is none yet.</summary>
    public Timestamp Version { get; private set; }

    public bool IsEmpty => _changes.Count == 0;

    public bool IsFull => _changes.Count >= context.Batch || _bytes >= ComputedEntries.FullBytes;

    public async Task LoadAsync(CancellationToken stopping)
    {
        var read = await context.Keys.ReadAsync(
            index.Entries,
            ProgressRow.Key,
            Timestamp.Zero,
            ReadConsistency.Linearizable,
            IndexContext.CallTimeout,
            stopping
        );
        if (read.OrThrow().Found)
            (Row, Version) = (ProgressRow.Decode(read.Value.Span), read.Version);
        SeenAt = read.ReadTimestamp;
    }

    /// <summary>Notes the difference between the sorted entries of two values of a key.</summary>
    public void Replace(byte[][] before, byte[][] after)
    {
        Note(before, except: after, isPut: false);
        Note(after, except: before, isPut: true);
    }

    /// <summary>Notes the entries of keys that had none.</summary>
    public void Add(IEnumerable<ReadOnlyMemory<byte>> entries)
    {
        foreach (var entry in entries)
            _bytes += _changes.TryAdd(entry, true) ? entry.Length : 0;
    }

    public async Task CommitAsync(ProgressRow next, CancellationToken stopping)
    {
        next = next with
        {
            LenientMarks = _changes.Keys.Aggregate(Row.LenientMarks, (marks, entry) =>
                marks | LenientEntries.BitOf(entry.Span)
            ),
        };
        var kind = Version.IsZero ? CheckKind.NotExists : CheckKind.VersionEquals;
        var request = new TransactRequest
        {
            Checks = IndexFaults.NoRowCheck ? [] : [new(index.Entries, ProgressRow.Key, kind, Version, default)],
            Writes =
            [
                Write(ProgressRow.Key, WriteKind.Put, next.Encode()),
                .. _changes.Select(each => Write(each.Key, each.Value ? WriteKind.Put : WriteKind.Delete, [])),
            ],
        };
        var result = await context.Transactions.TransactAsync(request, IndexContext.CallTimeout, stopping);
        if (!result.OrThrow().Committed)
            throw new GrainDbException(Failure.NotApplied(ErrorCode.VersionMismatch, "another indexer has written"));
        (Row, Version, SeenAt, _bytes) = (next, result.CommitTimestamp, result.CommitTimestamp, 0);
        _changes.Clear();
    }

    private void Note(byte[][] entries, byte[][] except, bool isPut)
    {
        foreach (var entry in entries)
        {
            if (Array.BinarySearch(except, entry, ByteOrder.Instance) < 0 && _changes.TryAdd(entry, isPut))
                _bytes += entry.Length;
        }
    }

    private TransactWrite Write(ReadOnlyMemory<byte> key, WriteKind kind, byte[] value) =>
        new(index.Entries, new(key, kind, value, "", WriteCondition.None, TimeToLive: null), Increment: null);
}
