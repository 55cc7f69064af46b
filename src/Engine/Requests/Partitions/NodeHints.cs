using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Life;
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

    /// <summary>The name of the log that was open last. While it is away, no other one begins.</summary>
    private string? _current;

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

    private HintStore OpenOrReplace()
    {
        var folder = Path.Combine(node.DataDirectory, Folder);
        if (_current is null && !storage.Files.DirectoryExists(folder))
        {
            storage.Files.CreateDirectory(folder);
            storage.Files.SyncDirectory(node.DataDirectory);
        }

        foreach (var name in _current is null ? storage.Files.ListDirectories(folder) : [_current])
        {
            if (!Guid.TryParseExact(name, "N", out var incarnation))
                continue;
            try
            {
                return Open(Path.Combine(folder, name), incarnation);
            }
            catch (WalCorruptionException damage) when (damage is not UnknownFormatException)
            {
                var aside = Path.Combine(folder, $"aside-{name}");
                EventualHostLog.HintsLost(logger, aside, damage.Message);
                storage.Files.Rename(Path.Combine(folder, name), aside);
                _current = null;
                storage.Files.SyncDirectory(folder);
            }
        }

        var fresh = nodes.NewId();
        var directory = Path.Combine(folder, fresh.ToString("N"));
        storage.Files.CreateDirectory(directory);
        storage.Files.SyncDirectory(folder);
        return Open(directory, fresh);
    }

    private HintStore Open(string directory, Guid incarnation)
    {
        var wal = options.Wal with { NeedsDirectory = true };
        var settings = new HintStoreOptions(directory, incarnation, wal, options.GroupCommit)
        {
            Memory = memory,
            MaxBytes = Math.Min(HintStoreOptions.DefaultMaxBytes, options.MemoryBudgetBytes / 4),
        };
        var store = HintStore.Open(tap(settings), storage.Files, clock, nodes.Scheduler.Schedule);
        _current = Path.GetFileName(directory);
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
