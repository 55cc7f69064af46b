using System.Collections.Immutable;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Runs;

/// <summary>
/// What the replicas of a node share to keep more data than fits into memory. It decides which table is flushed and
/// which runs are merged; the host only lends it threads. Thread-safe. See docs/protocols/runs.md.
/// </summary>
/// <param name="memory">The node's guard.</param>
/// <param name="schedule">Runs work later, on a thread that may wait for the disk.</param>
internal sealed class RunStorage(MemoryGuard memory, Action<Action> schedule)
{
    /// <summary>If all tables take less than this part of the budget, something else fills the memory.</summary>
    private const int WorthwhilePart = 16;

    private readonly Lock _relieving = new();
    private readonly Lock _merging = new();
    private ImmutableList<IRunOwner> _owners = [];
    private volatile CheckpointPace? _pace; // of the merge under way

    private long _serial;
    private long _writtenBytes;

    public RunSizes Sizes { get; init; } = RunSizes.Default;

    public RunUse Use { get; init; }

    public BlockCache Cache { get; } = new(memory);

    public DiskReserve Reserve { get; init; } = new();

    public OpenFiles OpenFiles { get; } = new();

    /// <summary>For the reads of requests.</summary>
    public FetchQueue Fetches { get; } = new(schedule, maxRunning: 16);

    /// <summary>For work that reads much, and must not delay requests; null to run it as they run.</summary>
    public Lane? Lane { get; init; }

    public bool HasLastFlushSucceeded { get; private set; } = true;

    /// <summary>Runs work that keeps a thread of the host waiting, so that the host can start another.</summary>
    public Action<Action> Blocking { get; init; } = work => work();

    /// <summary>Told once of each damaged file.</summary>
    public Action<WalCorruptionException>? FoundDamage { get; init; }

    /// <summary>Told of a flush or merge that has failed. The next round tries again.</summary>
    public Action<Exception>? Failed { get; init; }

    /// <summary>Whether a replica may get its first run.</summary>
    public bool MayBegin => Use != RunUse.Never;

    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    public IReadOnlyList<IRunOwner> Owners => Volatile.Read(ref _owners);

    public long StoredBytes => Owners.Sum(owner => owner.Stack?.Layers.Runs.Sum(run => run.Bytes) ?? 0);

    public int DamagedReplicas => Owners.Count(owner => owner.Stack is { IsDamaged: true });

    public long NextSerial() => Interlocked.Increment(ref _serial);

    public void CountWritten(int bytes) => Interlocked.Add(ref _writtenBytes, bytes);

    public void Add(IRunOwner owner) => ImmutableInterlocked.Update(ref _owners, owners => owners.Add(owner));

    public void Remove(IRunOwner owner) => ImmutableInterlocked.Update(ref _owners, owners => owners.Remove(owner));

    /// <summary>
    /// Whether a state of this size should go straight to runs, because memory would be tight with it.
    /// </summary>
    public bool ShouldBypassMemory(long bytes) =>
        MayBegin && bytes > memory.BudgetBytes / WorthwhilePart && memory.WouldBeTight(bytes);

    /// <summary>
    /// Flushes the largest tables until memory is not tight any more. Blocks; call it without any gate.
    /// </summary>
    public void Relieve()
    {
        Try(Reserve.Recount);
        if (Use == RunUse.Always && MayBegin)
        {
            Cache.FixedCapacity = 0;
            foreach (
                var owner in Owners.Where(owner => owner.TableBytes > 0 && RunsOf(owner) < MergePolicy.CrowdedRuns)
            )
                TryFlush(owner);
        }

        RelieveWhile(() => memory.WouldBeTight(0));
    }

    /// <summary>For work that fills tables and may wait: it helps the flushes if it has outrun them.</summary>
    public void AwaitRoom()
    {
        if (memory.IsFlushBehind)
            Blocking(() => RelieveWhile(() => memory.IsFlushBehind));
    }

    /// <summary>
    /// Does the merges that are due, and deletes unneeded files. Blocks.
    /// </summary>
    /// <param name="newPace">Limits the rate of a merge.</param>
    /// <param name="cancellationToken">Ends the work.</param>
    /// <returns>Whether it merged anything.</returns>
    public bool Merge(Func<CheckpointPace?> newPace, CancellationToken cancellationToken)
    {
        var hasMerged = false;
        foreach (var owner in Owners.OrderByDescending(RunsOf).ToList())
        {
            Try(owner.RunFiles!.Sweep);
            owner.Stack?.NoteRound();
            hasMerged |= Merge(owner, newPace, cancellationToken);
        }

        return hasMerged;
    }

    /// <summary>The same for one replica, at full speed.</summary>
    public bool MergeNow(IRunOwner owner)
    {
        _pace?.Hurry();
        return Merge(owner, () => null, CancellationToken.None);
    }

    /// <summary>Checks files of a replica, open or not, and marks the damaged ones. Blocks.</summary>
    /// <returns>Whether there were any.</returns>
    public bool Scrub(IWalFileSystem files, string directory, Func<RunFile, bool> isChosen)
    {
        var isDamaged = false;
        try
        {
            foreach (
                var (id, damage) in files.DirectoryExists(directory)
                    ? RunVerifier.Check(files, directory, isChosen, failure =>
                        RunVerifier.CheckDisk(files, directory, failure)
                    )
                    : []
            )
            {
                isDamaged = true;
                RunVerifier.Mark(files, directory, id); // first, because the replica may be opened meanwhile
                if (Owners.FirstOrDefault(owner => owner.RunFiles!.Path == directory) is { } open)
                    open.RunFiles!.MarkDamaged(id, damage);
                else
                    FoundDamage?.Invoke(damage);
            }
        }
        catch (IOException)
        {
            // The disk is away, or the replica was deleted or has replaced a checkpoint. Its files are due again later.
        }
        catch (Exception exception) when (exception is UnknownFormatException or InvalidDataException)
        {
            // A newer program wrote them, which is no damage. Whoever needs the replica reports it.
        }

        return isDamaged;
    }

    /// <summary>The replicas whose merge has not begun.</summary>
    public int CountWaitingMerges() =>
        Owners
            .Where(owner => RunsOf(owner) > 0)
            .Count(owner =>
            {
                lock (owner.RunFiles!.Gate)
                    return owner.Stack is { IsMergeDue: true };
            });

    private static int RunsOf(IRunOwner owner) => owner.Stack?.Layers.Runs.Length ?? 0;

    private void RelieveWhile(Func<bool> isNeeded)
    {
        if (memory.IsHeapFull)
            Cache.Clear();
        Cache.Trim();
        var failed = new List<IRunOwner>();
        while (isNeeded())
        {
            // The lock is taken for each flush, so that a helper leaves as soon as it has room.
            lock (_relieving)
            {
                if (!isNeeded())
                    break;
                if (FindLargest(failed) is not { } owner)
                {
                    memory.IsFlushHelping = false;
                    return;
                }

                memory.IsFlushHelping |= failed is [] && HasLastFlushSucceeded;
                HasLastFlushSucceeded = TryFlush(owner);
                if (HasLastFlushSucceeded)
                    continue;
                failed.Add(owner);
                Try(owner.RunFiles!.Sweep);
            }
        }

        (memory.IsFlushHelping, memory.FlushRefusal) = (MayBegin, null);
    }

    private IRunOwner? FindLargest(List<IRunOwner> except)
    {
        var tables = Owners
            .Except(except)
            .Where(owner => MayBegin || owner.Stack is not null)
            .Select(owner => (Owner: owner, Bytes: owner.TableBytes))
            .ToList();
        return tables.Sum(table => table.Bytes) > memory.BudgetBytes / WorthwhilePart
            ? tables.MaxBy(table => table.Bytes).Owner
            : null;
    }

    private bool TryFlush(IRunOwner owner) =>
        Try(() =>
        {
            try
            {
                owner.Freeze();
                owner.FlushFrozen();
                memory.FlushRefusal = null;
            }
            catch (DiskFullException exception)
            {
                memory.FlushRefusal = exception.Message;
                throw;
            }
        });

    /// <summary>It ends after about one merge for each file, so that the other replicas get their turn.</summary>
    private bool Merge(IRunOwner owner, Func<CheckpointPace?> newPace, CancellationToken cancellationToken)
    {
        if (owner.Stack is not { } stack)
            return false;
        var (merges, most) = (0, stack.Layers.Runs.Sum(run => run.Files.Length));
        for (; merges <= most; merges++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            lock (_merging)
            {
                var (pace, looked) = (_pace = newPace(), 0L);
                var hasMerged = TryMerge(owner, looksForGarbage: true, bytes =>
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    pace?.Written(bytes);
                    if (bytes - looked < Sizes.FileBytes)
                        return;
                    looked = bytes;
                    MergeCrowded(pace, cancellationToken);
                });
                if (!hasMerged)
                    break;
                MergeCrowded(pace: null, cancellationToken);
            }
        }

        return merges > 0;
    }

    /// <summary>Long work on one replica must not let runs pile up until writes wait.</summary>
    private void MergeCrowded(CheckpointPace? pace, CancellationToken cancellationToken)
    {
        foreach (var crowded in Owners.Where(each => RunsOf(each) > MergePolicy.CrowdedRuns))
        {
            pace?.Hurry();
            TryMerge(crowded, looksForGarbage: false, _ => cancellationToken.ThrowIfCancellationRequested());
        }
    }

    private bool TryMerge(IRunOwner owner, bool looksForGarbage, Action<long> progress)
    {
        var hasMerged = false;
        Try(() =>
        {
            using var merge = owner.BeginMerge(looksForGarbage);
            hasMerged = merge is not null && (merge.Run(progress) || merge.WasRefusedAtOnce);
        });
        Try(owner.RunFiles!.Sweep);
        return hasMerged;
    }

    private bool Try(Action work)
    {
        try
        {
            work();
            return true;
        }
        catch (Exception exception) when (exception is ObjectDisposedException or WalCorruptionException)
        {
            return false; // the replica has left memory, or waits for its repair
        }
        catch (Exception exception)
            when (exception is IOException or WalBrokenException or OutOfMemoryException or InvalidDataException)
        {
            Failed?.Invoke(exception);
            return false;
        }
    }
}
