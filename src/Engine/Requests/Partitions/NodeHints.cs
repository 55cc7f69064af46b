using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// The hints that this node keeps for replicas on other nodes: a log in <c>hints/</c> of its data directory, open as
/// long as the node runs. A damaged log is set aside, and a new one begins. Comparisons then bring the lost states to
/// their replicas. Only states that no replica acknowledged are lost, in keyspaces that let hints count. A log of a
/// newer program stays in its place for that program, and the node keeps no hints meanwhile.
/// <para>
/// The node also keeps none while its log is missing. A new log would tell the partitions that no hints wait here, and
/// they might forget deletions and refuse the old hints before the log returns.
/// </para>
/// </summary>
internal sealed class NodeHints(
    INodeSettings node,
    INodes nodes,
    NodeStorage storage,
    MemoryGuard memory,
    HybridLogicalClock clock,
    IStorageSettings options,
    Func<HintStoreOptions, HintStoreOptions> tap,
    ILogger<NodeHints> logger
)
{
    private const string Folder = "hints";

    private static readonly HintAnswer Closed = new(HintOutcome.Unable, "the log of hints is not open");

    private readonly Lock _opening = new();
    private volatile HintStore? _store;
    private bool _isStopped;

    /// <summary>The log that was open last. The manifest may not name it yet.</summary>
    private Guid? _current;

    private string Root => Path.Combine(node.DataDirectory, Folder);

    /// <summary>The hints; null while the node cannot store any.</summary>
    public HintStore? Store => _store is { BrokenReason: null } store && clock.IsSettled ? store : null;

    public async Task<HintAnswer> StoreAsync(Hint hint)
    {
        var answer = Store is { } store ? await store.StoreAsync(hint) : Closed;
        EventualInstruments.CountHint(nodes.Self, answer.Outcome == HintOutcome.Stored);
        return answer;
    }

    public Task<CloseHintsAnswer> CloseAsync(CloseHintsRequest request) =>
        Store?.CloseAsync(request) ?? Task.FromResult(new CloseHintsAnswer(IsClosed: false, 0));

    /// <summary>Opens the log if it is not open, or again after it broke. Blocks. One caller at a time.</summary>
    public async Task TryOpenAsync()
    {
        HintStore? broken = null;
        lock (_opening)
        {
            if (_store is { BrokenReason: not null })
                (broken, _store) = (_store, null);
        }

        if (broken is not null)
            await broken.CloseAsync(); // a flush may still use its log
        lock (_opening)
        {
            if (_store is not null || _isStopped)
                return;
            try
            {
                _store = OpenOrReplace();
            }
            catch (Exception exception) when (exception is IOException or UnknownFormatException)
            {
                EventualHostLog.HintsBroken(logger, exception.Message);
            }
        }
    }

    /// <summary>Names the open log in the manifest, so that a later start notices if it is missing. Blocks.</summary>
    public void NoteInManifest()
    {
        lock (_opening)
        {
            if (_store is null || _current == storage.HintLog)
                return;
            try
            {
                storage.Files.SyncDirectory(Root); // a killed process may have left the log's name only in the cache
                storage.SetHintLog(_current);
            }
            catch (DiskFullException)
            {
                // The next round of the delivery tries again.
            }
        }
    }

    private HintStore OpenOrReplace()
    {
        var known = _current ?? storage.HintLog;
        if (known is { } expected && !storage.Files.DirectoryExists(DirectoryOf(expected)))
            throw new DirectoryNotFoundException(
                $"{DirectoryOf(expected)} is missing. Put it back, or create it empty if its hints are lost"
            );
        if (known is null && !storage.Files.DirectoryExists(Root))
        {
            storage.Files.CreateDirectory(Root);
            storage.Files.SyncDirectory(node.DataDirectory);
        }

        var logs = storage
            .Files.ListDirectories(Root)
            .Select(name => Guid.TryParseExact(name, "N", out var log) ? log : (Guid?)null)
            .OfType<Guid>()
            .ToList();
        foreach (var log in known is null ? logs.ToArray() : [known.Value])
        {
            logs.Remove(log);
            if (OpenOrSetAside(log) is not { } store)
                continue;
            foreach (var other in logs)
                EventualHostLog.SecondHintLog(logger, DirectoryOf(other));
            return store;
        }

        var fresh = nodes.NewId();
        storage.Files.CreateDirectory(DirectoryOf(fresh));
        storage.Files.SyncDirectory(Root);
        return Open(fresh);
    }

    /// <returns>Null if the log was damaged.</returns>
    private HintStore? OpenOrSetAside(Guid log)
    {
        try
        {
            return OpenAlsoIfShort(log);
        }
        catch (WalCorruptionException damage) when (damage is not UnknownFormatException)
        {
            var aside = AsideOf(log);
            storage.SetHintLog(null); // first, or a start after a crash would wait for the renamed log
            EventualHostLog.HintsLost(logger, aside, damage.Message);
            _current = null;
            storage.Files.Rename(DirectoryOf(log), aside);
            storage.Files.SyncDirectory(Root);
            return null;
        }
    }

    /// <summary>Damage to the last records must not cost the earlier hints, which may be the only copies.</summary>
    private HintStore OpenAlsoIfShort(Guid log)
    {
        try
        {
            return Open(log);
        }
        catch (ShortLogException loss)
        {
            ShortLog.Accept(storage.Files, log, loss, AsideOf(log), () =>
                EventualHostLog.LastHintsLost(logger, loss.Message)
            );
            return Open(log);
        }
    }

    private string AsideOf(Guid log) => Path.Combine(Root, $"aside-{log:N}");

    private string DirectoryOf(Guid log) => Path.Combine(Root, log.ToString("N"));

    private HintStore Open(Guid log)
    {
        var wal = options.Wal with { NeedsDirectory = true, Ends = storage.LogEnds };
        var settings = new HintStoreOptions(DirectoryOf(log), log, wal, options.GroupCommit)
        {
            Memory = memory,
            MaxBytes = Math.Min(HintStoreOptions.DefaultMaxBytes, options.MemoryBudgetBytes / 4),
        };
        var store = HintStore.Open(tap(settings), storage.Files, clock, nodes.Scheduler.Schedule);
        _current = log;
        return store;
    }

    public async Task StopAsync()
    {
        HintStore? store;
        lock (_opening)
        {
            _isStopped = true;
            (store, _store) = (_store, null);
        }

        if (store is not null)
            await store.CloseAsync();
    }
}
