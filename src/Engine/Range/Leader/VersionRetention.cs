using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Decides which old versions of a range may be removed. Only the leader knows the snapshots of running transactions
/// and the positions of connected feeds, from their requests. Requests renew them at intervals much shorter than
/// <see cref="WaitAfterLeaderChange"/>. So a new leader removes nothing for that time, and then knows all of them.
/// <para>Public members may be called on any thread, without the replica's gate.</para>
/// </summary>
internal sealed class VersionRetention
{
    /// <summary>
    /// On a full disk, thresholds are this part of its age apart, so that they do not use its reserve up.
    /// </summary>
    private const int RestPart = 8;

    private static readonly TimeSpan LongestRest = TimeSpan.FromHours(1);

    private static readonly Epoch FirstEpoch = Epoch.Zero.Next;

    /// <summary>
    /// How long a leader with a predecessor does not raise the threshold. By then, everything that was in use has ended
    /// or was requested again.
    /// </summary>
    public static readonly TimeSpan WaitAfterLeaderChange =
        ReadProtection.Window > ChangeProtections.Lifetime ? ReadProtection.Window : ChangeProtections.Lifetime;

    private readonly Leadership _leadership;
    private readonly ProposalQueue _proposals;
    private readonly LeaderReader _reader;
    private readonly RangeChangeFeed _changes;
    private readonly RangeReplica _replica;

    // When a threshold first met the full disk. Guarded by the gate.
    private long? _fullSince;

    internal VersionRetention(
        Leadership leadership,
        ProposalQueue proposals,
        LeaderReader reader,
        RangeChangeFeed changes
    )
    {
        _leadership = leadership;
        _proposals = proposals;
        _reader = reader;
        _changes = changes;
        _replica = leadership.Replica;
        LastCollected = leadership.Options.Time.GetTimestamp();
    }

    /// <summary>When garbage was last collected, as a timestamp of the time provider.</summary>
    public long LastCollected { get; private set; }

    /// <summary>
    /// Raises the GC threshold through the log, as far as intents, used snapshots and connected feeds allow. A lower
    /// value changes nothing.
    /// </summary>
    /// <param name="threshold">
    /// The new threshold. It must be below this node's clock, because versions are only written above the threshold.
    /// </param>
    /// <returns>The present threshold.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="threshold"/> is not in the past.</exception>
    public async Task<Timestamp> RaiseThresholdAsync(Timestamp threshold)
    {
        await LogAsync(threshold, erases: false);
        lock (_replica.Gate)
            return _replica.Store.GcThreshold;
    }

    /// <summary>
    /// Does the same, and has all replicas remove their garbage from their files, also if the threshold stays.
    /// </summary>
    /// <returns>Why that was not logged; null if it was, or if the range has no threshold yet.</returns>
    internal Task<Failure?> EraseAsync(Timestamp threshold) => LogAsync(threshold, erases: true);

    /// <summary>Whether the next threshold is due, if they should be an interval apart.</summary>
    internal bool IsDue(TimeSpan interval)
    {
        var time = _leadership.Options.Time;
        lock (_replica.Gate)
        {
            if (_proposals.WaitsForThreshold)
                return true;
            var elapsed = time.GetElapsedTime(LastCollected);
            return elapsed >= interval
                && (
                    _fullSince is not { } since
                    || _leadership.NoRoomReason is null
                    || elapsed >= LongestRest
                    || elapsed >= time.GetElapsedTime(since) / RestPart
                );
        }
    }

    private async Task<Failure?> LogAsync(Timestamp threshold, bool erases)
    {
        Proposal? proposal;
        Failure? refusal;
        lock (_replica.Gate)
        {
            (LastCollected, _proposals.WaitsForThreshold) = (_leadership.Options.Time.GetTimestamp(), false);
            _fullSince = _leadership.NoRoomReason is null ? null : _fullSince ?? LastCollected;
            if (_leadership.Refusal is not null)
                return _leadership.Refusal;
            var present = _replica.Store.GcThreshold;
            threshold = MayMissSnapshots()
                ? present
                : Timestamp.Later(present, _changes.Bound(KeepVersionsInUse(threshold)));
            if (threshold.IsZero || (threshold == present && !erases))
                return null;
            var now = _replica.Clock.Now();
            if (threshold >= now && threshold > present)
                throw new ArgumentOutOfRangeException(nameof(threshold), threshold, $"must be below the clock, {now}");
            var payload = new ThresholdRecord(threshold, erases).Encode();
            proposal = _proposals.Propose(RangeRecordType.GcThreshold, now, payload, null, ProposalQueue.Done);
            refusal = proposal is null ? _proposals.RefusalReason() : null;
            _proposals.WaitsForThreshold = _leadership.FullReason is not null;
        }

        if (proposal is not null)
            refusal = (await proposal.Task).Failure;
        lock (_replica.Gate)
            _proposals.WaitsForThreshold = refusal is not null && _leadership.FullReason is not null;
        return refusal;
    }

    /// <summary>Whether snapshots or positions may be in use that this leader does not know yet.</summary>
    private bool MayMissSnapshots() =>
        _leadership.Log!.Epoch > FirstEpoch
        && _leadership.Options.Time.GetElapsedTime(_leadership.ServesSince)
            < WaitAfterLeaderChange * _replica.Options.Capacity.ProtectionScale;

    /// <summary>
    /// Lowers a threshold below the versions that an undecided intent may create, and to the oldest snapshot that may
    /// still be read.
    /// </summary>
    private Timestamp KeepVersionsInUse(Timestamp threshold)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        var oldest = _replica.Transactions.Prepared.Oldest ?? _proposals.Ahead.Prepared.Oldest;
        if (oldest is { } intent && intent <= threshold)
            threshold = intent.Previous;
        return _reader.OldestSnapshot is { } snapshot && snapshot < threshold ? snapshot : threshold;
    }
}
