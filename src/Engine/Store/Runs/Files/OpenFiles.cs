using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The files of runs that a node has open for reading. The longest unused one is closed. Thread-safe.
/// </summary>
internal sealed class OpenFiles
{
    /// <summary>A quarter of the lowest limit that is usual for a process.</summary>
    public const int MaxOpen = 256;

    private readonly Lock _lock = new();
    private readonly Dictionary<(long Directory, long File), LinkedListNode<SharedFile>> _open = [];
    private readonly LinkedList<SharedFile> _byUse = [];

    /// <summary>Whether the process can spare another descriptor. If not, a new file takes the oldest one's.</summary>
    public Func<bool> MayGrow { get; set; } = static () => true;

    /// <summary>The file stays open until the result is disposed.</summary>
    public SharedFile Use(long directory, long file, Func<IWalFile> open)
    {
        lock (_lock)
        {
            if (_open.TryGetValue((directory, file), out var known))
            {
                _byUse.Remove(known);
                _byUse.AddLast(known);
                return known.Value.Share();
            }
        }

        var opened = new SharedFile((directory, file), open());
        var mayGrow = _byUse.Count < MaxOpen && MayGrow();
        SharedFile? oldest = null;
        lock (_lock)
        {
            if (!_open.ContainsKey(opened.Name))
                _open[opened.Name] = _byUse.AddLast(opened.Share());
            if (!mayGrow || _open.Count > MaxOpen)
                Remove(oldest = _byUse.First!.Value);
        }

        oldest?.Dispose();
        return opened;
    }

    /// <summary>Closes one file of a directory, or all, once their readers are done.</summary>
    public void Close(long directory, long? file) => Close(open => open.Name == (directory, file ?? open.Name.File));

    public void CloseAll() => Close(static _ => true);

    private void Close(Func<SharedFile, bool> isChosen)
    {
        List<SharedFile> closed;
        lock (_lock)
        {
            closed = [.. _byUse.Where(isChosen)];
            closed.ForEach(Remove);
        }

        closed.ForEach(open => open.Dispose());
    }

    private void Remove(SharedFile file)
    {
        _byUse.Remove(_open[file.Name]);
        _open.Remove(file.Name);
    }

    /// <summary>Its last user closes it.</summary>
    internal sealed class SharedFile((long Directory, long File) name, IWalFile file) : IDisposable
    {
        private int _users = 1;

        public (long Directory, long File) Name => name;

        public IWalFile File => file;

        public SharedFile Share()
        {
            Interlocked.Increment(ref _users);
            return this;
        }

        public void Dispose()
        {
            if (Interlocked.Decrement(ref _users) == 0)
                file.Dispose();
        }
    }
}
