using System.Globalization;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Clocks;

/// <summary>
/// Reads the clocks of all other nodes every second, and applies the result of <see cref="ClockAgreement"/>. The node's
/// timestamps follow the time on which most nodes agree. A node whose wall clock is off is not ready, and leads only
/// ranges that no other node can lead. A starting node serves after its first comparison.
/// </summary>
internal sealed class ClockWatch(
    NodeOptions node,
    NodeStorage storage,
    CatalogFile catalog,
    LiveNodes live,
    HealthMonitor health,
    ILocalSiloDetails silo,
    IGrainFactory grains,
    TimeProvider clocks,
    DatabaseTime databaseTime,
    ILogger<ClockWatch> logger
) : BackgroundLoop(clocks, logger)
{
    /// <summary>How often clocks are compared.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan IntervalAtStart = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How often the node checks whether its own wall clock jumped. A jump starts a comparison at once.
    /// </summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a round waits for answers. Later answers count in the next round.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the start of the node waits for the first comparison. If too few other nodes are up by then, the node
    /// starts all the same, and serves once they are.
    /// </summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(3);

    private readonly ClockAgreement _agreement = new(
        node.Name,
        clocks,
        databaseTime,
        HybridLogicalClock.DefaultMaxOffset
    );
    private readonly Lock _gate = new();
    private readonly HashSet<string> _answered = [];
    private readonly TaskCompletionSource _compared = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _firstRight = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string[]? _region;
    private TimeSpan _difference;
    private long? _began;
    private ClockFile? _saved;
    private (long At, DateTimeOffset Timestamps)? _savedAt;
    private string _state = "";
    private volatile ClockVerdict _verdict = new(null, [], []);

    /// <summary>The result of the last comparison.</summary>
    public ClockVerdict Verdict => _verdict;

    /// <summary>Why a clock keeps this node from serving; null if none does.</summary>
    public string? NotReadyReason =>
        _began is null && !databaseTime.IsSettled
            ? "waiting for clock.json; delete it if the log says that it stays unreadable"
        : !databaseTime.IsSettled ? Describe(_verdict) ?? "waiting for the clocks of a majority of the nodes"
        : _verdict.FindOff(node.Name) is { } off ? $"{Describe(off)}; correct the clock, and the node serves again"
        : null;

    /// <summary>Completes when <see cref="NotReadyReason"/> becomes null for the first time.</summary>
    public Task FirstRight => _firstRight.Task;

    /// <summary>Starts before everything that needs a timestamp.</summary>
    public override LoopStage Stage => LoopStage.Clocks;

    /// <summary>Returns this node's clocks for another node.</summary>
    public ClockReading Read() => ClockAgreement.Read(Time, databaseTime);

    protected override async Task StartedAsync(CancellationToken cancellationToken)
    {
        if (Time == TimeProvider.System && Time != BootClock.OrSystem && !node.ClocksMayFreeze)
            ClockLog.MissesSuspensions(Logger);
        await _compared
            .Task.WaitAsync(StartTimeout, Time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    protected override TimeSpan Period => databaseTime.IsSettled ? LookInterval : IntervalAtStart;

    protected override bool BeginsAtOnce => true;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (_began is not { } began)
            _saved = ClockFile.TryLoad(storage.Files, node.DataDirectory);
        else if (!IsComparisonDue(began))
            return;
        _began = Time.GetTimestamp();
        if (live.IsActive(silo.SiloAddress))
        {
            await CompareAsync(stopping);
            _compared.TrySetResult();
        }

        if (databaseTime.IsSettled)
            Save();
    }

    private bool IsComparisonDue(long last) =>
        !databaseTime.IsSettled
        || Time.GetElapsedTime(last) >= Interval - (LookInterval / 2)
        || _agreement.AreTimestampsApart
        || HasJumped();

    private async Task CompareAsync(CancellationToken stopping)
    {
        string[] others = [.. live.Names().Where(name => name != node.Name)];
        var (asked, wall) = (Time.GetTimestamp(), Time.GetUtcNow());
        await Task.WhenAll(others.Select(other => AskAsync(other, others)))
            .WaitAsync(AnswerTimeout, Time, stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stopping.ThrowIfCancellationRequested();

        // If this clock was set meanwhile, the others may have been too, after they answered. The jump brings the next
        // round forward.
        if (
            databaseTime.IsSettled
            && (Time.GetUtcNow() - wall - Time.GetElapsedTime(asked)).Duration() > HybridLogicalClock.DefaultMaxOffset
        )
            return;
        ApplyAnswers(others);
    }

    private async Task AskAsync(string other, string[] others)
    {
        try
        {
            var asked = Time.GetTimestamp();
            var answer = await grains.GetGrain<INodeGrain>(other).GetMetaKnowledgeAsync();
            var took = Time.GetElapsedTime(asked);
            live.NoteRoundTrip(other, took);

            // These are the only calls that reach a node which still follows the catalog from before a recovery.
            if (answer.MetaRange.Generation > storage.MetaRange.Generation)
                storage.RememberMetaRange(answer.MetaRange, answer.AsOf, answer.DatabaseId);
            lock (_gate)
            {
                _agreement.Note(other, answer.Clock, asked);
                _answered.Add(other);
            }
        }
        catch (Exception)
        {
            return; // silence
        }

        // A starting node waits for no more answers than it needs. Later all answers of a round count together: if an
        // operator sets all clocks, they are not read at the same moment.
        if (!databaseTime.IsSettled)
            ApplyAnswers(others);
    }

    private void ApplyAnswers(string[] others)
    {
        lock (_gate)
        {
            var wasSettled = databaseTime.IsSettled;
            _verdict = _agreement.Conclude(others, HasMetaMajority());

            // If the wall clock was set back while the node was down, its timestamps must not go back.
            if (!wasSettled && databaseTime.IsSettled && _saved is { } saved)
                databaseTime.RaiseTo(saved.UpperBoundAt(databaseTime.Agreed));
            _difference = Time.GetUtcNow() - databaseTime.Agreed;
            health.Observe(new HealthInput.WrongClocks([.. _verdict.Off.Select(off => off.Node)]));
            if (NotReadyReason is null)
                _firstRight.TrySetResult();
            Report();
        }
    }

    /// <summary>
    /// A starting node must not trust its own clock alone. It waits for a majority of the nodes that hold the
    /// catalog; without them it could not serve anyway.
    /// </summary>
    private bool HasMetaMajority()
    {
        string[] holders = [.. storage.MetaRange.Nodes];
        return holders.Count(name => name == node.Name || _answered.Contains(name)) * 2 > holders.Length
            || (!live.IsConnecting && live.UnreachableRegions.Count > 0 && HasRegionMajority());
    }

    /// <summary>A region that is cut off has only its own clocks.</summary>
    private bool HasRegionMajority()
    {
        _region ??=
        [
            .. catalog
                .TryParse(catalog.TryRead())
                ?.Snapshot.Members.Where(member => member.Region == node.Region)
                .Select(member => member.Name)
                ?? [],
        ];
        return _region.Count(name => name == node.Name || _answered.Contains(name)) * 2 > _region.Length;
    }

    /// <summary>Whether this node's wall clock was set since the last comparison.</summary>
    private bool HasJumped()
    {
        lock (_gate)
            return (Time.GetUtcNow() - databaseTime.Agreed - _difference).Duration()
                > HybridLogicalClock.DefaultMaxOffset;
    }

    private void Save()
    {
        // After the clocks were set ahead, the last file no longer bounds the timestamps.
        if (
            _savedAt is var (last, timestamps)
            && Time.GetElapsedTime(last) < ClockFile.Interval
            && databaseTime.GetUtcNow() - timestamps < ClockFile.Interval
        )
            return;
        _savedAt = (Time.GetTimestamp(), databaseTime.GetUtcNow());
        try
        {
            new ClockFile(databaseTime.Agreed, databaseTime.GetUtcNow()).Save(storage.Files, node.DataDirectory);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            ClockLog.NotSaved(Logger, exception.Message);
        }
    }

    private void Report()
    {
        if (_verdict.LacksAnswers)
            return; // neither an alarm nor its end
        var lead = databaseTime.Lead > HybridLogicalClock.DefaultMaxOffset;
        var state =
            $"{string.Join(';', _verdict.Off.Select(off => off.Node))}/{_verdict.Agreed is null}/"
            + $"{lead}/{_verdict.Offsets.Count > 1}";
        if (state == _state)
            return;
        _state = state;
        if (Describe(_verdict) is { } wrong)
            ClockLog.Wrong(Logger, wrong);
        else if (_verdict.Offsets.Count > 1)
            ClockLog.Right(Logger, _verdict.Offsets.Count);
        if (lead)
            ClockLog.Ahead(Logger, databaseTime.Lead.TotalSeconds);
    }

    /// <summary>Returns which clocks are off, and by how much; null if none is known to be.</summary>
    private static string? Describe(ClockVerdict verdict)
    {
        if (verdict.Agreed is not null)
            return verdict.Off.Count == 0 ? null : string.Join("; ", verdict.Off.Select(Describe));
        if (verdict.LacksAnswers || verdict.Offsets.Count < 2)
            return null;
        var range = verdict.Offsets.Max(offset => offset.Ahead) - verdict.Offsets.Min(offset => offset.Ahead);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"the wall clocks of {string.Join(", ", verdict.Offsets.Select(offset => offset.Node))} differ "
                + $"by {range.TotalSeconds:0.000} s, and no majority of them agrees"
        );
    }

    private static string Describe(ClockOffset off) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"the wall clock of {off.Node} is {off.Ahead.Duration().TotalSeconds:0.000} s "
                + $"{(off.Ahead > TimeSpan.Zero ? "ahead of" : "behind")} those of most nodes"
        );
}

/// <summary>Log messages about clocks: event ids 2400–2409, and 2490.</summary>
internal static partial class ClockLog
{
    [LoggerMessage(2400, LogLevel.Error, "{Problem}; correct it")]
    public static partial void Wrong(ILogger logger, string problem);

    [LoggerMessage(2401, LogLevel.Information, "the wall clocks of {Nodes} nodes agree")]
    public static partial void Right(ILogger logger, int nodes);

    [LoggerMessage(
        2402,
        LogLevel.Warning,
        "timestamps are {Seconds:0.0} s ahead, because the nodes' wall clocks were set back; "
            + "they advance more slowly until the clocks have caught up"
    )]
    public static partial void Ahead(ILogger logger, double seconds);

    [LoggerMessage(
        2403,
        LogLevel.Warning,
        "clock.json cannot be written: {Reason} (check the disk and the permissions)"
    )]
    public static partial void NotSaved(ILogger logger, string reason);

    [LoggerMessage(
        2490,
        LogLevel.Warning,
        "TimeProvider.System was registered after the node, and stands still while the machine is suspended; "
            + "register it before AddGrainDb, or reads can be stale after a suspension"
    )]
    public static partial void MissesSuspensions(ILogger logger);
}
