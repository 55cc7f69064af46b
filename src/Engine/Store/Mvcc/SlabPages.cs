using System.Numerics;
using System.Runtime.CompilerServices;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Append-only memory for the bytes of keys or values. Written bytes never change and are never overwritten, so
/// returned memory stays valid while it is referenced. Dropping a page removes only this object's reference, and the
/// runtime frees the array after its last reader.
/// <para>
/// Each page counts its live bytes. A page without live bytes is dropped at once. <see cref="MarkSparsePages"/> marks
/// pages with few live bytes, which the collector then copies elsewhere. Pages grow with the store, so a small range
/// needs only a few KiB. A large allocation gets an array of its own.
/// </para>
/// </summary>
internal sealed class SlabPages
{
    /// <summary>
    /// The page size of a large store. Such arrays are in the large object heap, so the runtime never copies them.
    /// </summary>
    public const int MaxPageBytes = 128 * 1024;

    /// <summary>
    /// Larger allocations get an array of their own. So at most an eighth of a page stays unused at its end.
    /// </summary>
    public const int OwnArrayBytes = MaxPageBytes / 8;

    /// <summary>With fewer dead bytes a pass is not worth its cost.</summary>
    public const int MinDeadBytes = 16 * 1024;

    // A page is sparse if more than a third of it is dead. So after a pass, allocated <= 1.5 * live.
    private const int DeadShareDivisor = 3;

    // The object header, method table and length of an array.
    private const int ArrayOverheadBytes = 24;

    // Slot 0 represents "no bytes" and is never released.
    private byte[][] _pages =
    [
        [],
        .. new byte[3][],
    ];
    private int[] _live = new int[4];
    private bool[] _sparse = new bool[4];
    private readonly Stack<int> _freeSlots = new();
    private int _slots = 1;
    private int _current;
    private int _used;

    private readonly int _firstPageBytes;
    private int _pageCount;
    private long _capacity;

    /// <summary>Creates an object without pages.</summary>
    /// <param name="firstPageBytes">The length of the first page, a power of two.</param>
    public SlabPages(int firstPageBytes) => _firstPageBytes = firstPageBytes;

    /// <summary>The size of all pages, including the overhead of their arrays.</summary>
    public long AllocatedBytes => _capacity + ((long)_pageCount * ArrayOverheadBytes);

    /// <summary>The number of bytes that entries refer to.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>Whether any page is marked as sparse.</summary>
    public bool HasSparsePages { get; private set; }

    /// <summary>Whether enough bytes are dead outside the page being filled that a pass is worth its cost.</summary>
    public bool EvacuationDue
    {
        get
        {
            // Uses the same condition as MarkSparsePages, so if this is true, at least one page is sparse.
            var capacity = _capacity - _pages[_current].Length;
            var dead = capacity - (LiveBytes - _live[_current]);
            return dead >= MinDeadBytes && dead > capacity / DeadShareDivisor;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Span(int page, int offset, int length) => _pages[page].AsSpan(offset, length);

    /// <summary>Returns the bytes at an address. They stay valid.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlyMemory<byte> Memory(int page, int offset, int length) => new(_pages[page], offset, length);

    /// <summary>Returns the array of a page. Its written bytes stay valid.</summary>
    public byte[] Page(int page) => _pages[page];

    /// <summary>Whether the live bytes of this page must be moved.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool IsSparse(int page) => _sparse[page];

    /// <summary>Allocates bytes. The caller must write them before any other code gets the address.</summary>
    public Span<byte> Allocate(int length, out int page, out int offset)
    {
        if (length == 0)
        {
            (page, offset) = (0, 0);
            return [];
        }

        if (length >= OwnArrayBytes)
        {
            page = AddPage(length);
            offset = 0;
        }
        else
        {
            if (_pages[_current].Length - _used < length)
                OpenPage(length);
            (page, offset) = (_current, _used);
            _used += length;
        }

        _live[page] += length;
        LiveBytes += length;
        return _pages[page].AsSpan(offset, length);
    }

    /// <summary>
    /// Releases bytes to which no entry refers any more. Drops the page if they were its last live bytes.
    /// </summary>
    public void Release(int page, int length)
    {
        if (length == 0)
            return;
        _live[page] -= length;
        LiveBytes -= length;
        if (_live[page] == 0 && page != _current)
            DropPage(page);
    }

    /// <summary>Marks the pages whose live bytes must be moved. It never marks the page being filled.</summary>
    public void MarkSparsePages()
    {
        HasSparsePages = false;
        for (var page = 1; page < _slots; page++)
        {
            var length = _pages[page].Length;
            _sparse[page] = page != _current && length - _live[page] > length / DeadShareDivisor;
            HasSparsePages |= _sparse[page];
        }
    }

    /// <summary>Ends a pass. Pages that still have live bytes are marked again in the next one.</summary>
    public void ClearMarks()
    {
        Array.Clear(_sparse);
        HasSparsePages = false;
    }

    /// <summary>The number of live bytes of a page; zero for an unused slot. For tests.</summary>
    internal int LiveBytesOf(int page) => _live[page];

    /// <summary>The number of slots, including free ones and the empty slot 0. For tests.</summary>
    internal int Slots => _slots;

    private void OpenPage(int length)
    {
        var previous = _current;
        var wanted = (int)Math.Min(BitOperations.RoundUpToPowerOf2((ulong)_capacity), MaxPageBytes);
        wanted = Math.Max(Math.Max(wanted, _firstPageBytes), (int)BitOperations.RoundUpToPowerOf2((uint)length));
        _current = AddPage(wanted);
        _used = 0;
        if (previous != 0 && _live[previous] == 0)
            DropPage(previous);
    }

    private int AddPage(int length)
    {
        if (!_freeSlots.TryPop(out var page))
        {
            page = _slots++;
            if (page == _pages.Length)
            {
                Array.Resize(ref _pages, page * 2);
                Array.Resize(ref _live, page * 2);
                Array.Resize(ref _sparse, page * 2);
            }
        }

        _pages[page] = GC.AllocateUninitializedArray<byte>(length);
        _live[page] = 0;
        _capacity += length;
        _pageCount++;
        return page;
    }

    private void DropPage(int page)
    {
        _capacity -= _pages[page].Length;
        _pageCount--;
        _pages[page] = [];
        _sparse[page] = false;
        _freeSlots.Push(page);
    }
}
