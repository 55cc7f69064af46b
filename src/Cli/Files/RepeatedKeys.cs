using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

/// <summary>
/// Counts the rows that replace an earlier one, as after a wrong <c>--key-from</c>, or where a spreadsheet has rounded
/// long numbers. It sorts hashes of the keys, and those of a large file in a temporary file: an external merge sort.
/// </summary>
/// <param name="runLength">How many rows it sorts in memory. Each such run needs 3 KiB for the merge.</param>
/// <param name="createFile">By default <see cref="ImportFile.CreateTemporary"/>.</param>
internal sealed class RepeatedKeys(int runLength = 1 << 18, Func<FileStream>? createFile = null) : IDisposable
{
    private const int RowsPerRead = 128;

    private static readonly int RowBytes = Unsafe.SizeOf<HashedRow>();
    private static readonly Comparer<HashedRow> Order = Comparer<HashedRow>.Create(
        (left, right) => (left.High, left.Low, left.Line).CompareTo((right.High, right.Low, right.Line))
    );

    private readonly List<HashedRow> _newest = [];
    private FileStream? _runs;

    /// <summary>Why it has stopped, so that it counts only among the rows of one run. Null if it has not.</summary>
    public string? Problem { get; private set; }

    public void Add(long line, Key key)
    {
        if (Problem is not null)
            return;
        // Among 10^12 keys, two share a hash of 128 bits with a chance of 10^-15.
        var hash = XxHash128.HashToUInt128(key.Bytes.Span);
        _newest.Add(new((ulong)(hash >> 64), (ulong)hash, line));
        if (_newest.Count < runLength)
            return;
        _newest.Sort(Order);
        try
        {
            _runs ??= (createFile ?? ImportFile.CreateTemporary)();
            // Past the stream's buffer, which would fail again when it is closed.
            RandomAccess.Write(
                _runs.SafeFileHandle,
                MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(_newest)),
                _runs.Length
            );
            _newest.Clear();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            Problem = exception.Message.TrimEnd('.');
            _runs?.Dispose();
            _runs = null;
        }
    }

    /// <summary>Call it after the last <see cref="Add"/>.</summary>
    public Repetitions Count(CancellationToken cancellationToken)
    {
        var found = default(Repetitions);
        HashedRow? firstOfKey = null;
        foreach (var row in Merge())
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (firstOfKey is not { } first || (first.High, first.Low) != (row.High, row.Low))
                firstOfKey = row;
            else if (found.Rows == 0 || row.Line < found.FirstLine)
                found = new(found.Rows + 1, row.Line, first.Line);
            else
                found = found with { Rows = found.Rows + 1 };
        }

        return found;
    }

    public void Dispose() => _runs?.Dispose();

    /// <summary>All rows by their hashes, and those of one key by their lines.</summary>
    private IEnumerable<HashedRow> Merge()
    {
        _newest.Sort(Order);
        var heads = new PriorityQueue<IEnumerator<HashedRow>, HashedRow>(Order);
        Advance(_newest.GetEnumerator());
        for (var start = 0L; start < _runs?.Length; start += (long)runLength * RowBytes)
            Advance(ReadRun(start).GetEnumerator());
        while (heads.TryDequeue(out var run, out var row))
        {
            yield return row;
            Advance(run);
        }

        void Advance(IEnumerator<HashedRow> run)
        {
            if (run.MoveNext())
                heads.Enqueue(run, run.Current);
        }
    }

    private IEnumerable<HashedRow> ReadRun(long start)
    {
        var rows = new HashedRow[RowsPerRead];
        for (var read = 0; read < runLength; read += RowsPerRead)
        {
            var count = Math.Min(RowsPerRead, runLength - read);
            _runs!.Position = start + ((long)read * RowBytes);
            _runs.ReadExactly(MemoryMarshal.AsBytes(rows.AsSpan(0, count)));
            for (var index = 0; index < count; index++)
                yield return rows[index];
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct HashedRow(ulong High, ulong Low, long Line);
}

/// <summary>The rows of a file whose key an earlier row has too.</summary>
/// <param name="Rows">Their number, which is also that of the rows that they replace.</param>
/// <param name="FirstLine">The line of the first of them.</param>
/// <param name="ReplacedLine">The line of the row that this one replaces.</param>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct Repetitions(long Rows, long FirstLine, long ReplacedLine);
