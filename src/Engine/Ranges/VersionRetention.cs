using System.Buffers.Binary;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Decides which old versions of a range may be removed. Only the leader knows the snapshots of running transactions
/// and the positions of connected feeds, from their requests. Requests renew them at intervals much shorter than
/// <see cref="WaitAfterLeaderChange"/>. So a new leader removes nothing for that time, and then knows all of them.
/// <para>Public members may be called on any thread, without the replica's gate.</para>
/// </summary>
public sealed class VersionRetention
{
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
        Proposal? proposal;
        lock (_replica.Gate)
        {
            LastCollected = _leadership.Options.Time.GetTimestamp();
            threshold = _changes.Bound(KeepVersionsInUse(threshold));
            if (_leadership.Refusal is not null || threshold <= _replica.Store.GcThreshold || MayMissSnapshots())
                return _replica.Store.GcThreshold;
            var now = _replica.Clock.Now();
            if (threshold >= now)
                throw new ArgumentOutOfRangeException(nameof(threshold), threshold, $"must be below the clock, {now}");
            Span<byte> payload = stackalloc byte[8];
            BinaryPrimitives.WriteUInt64LittleEndian(payload, threshold.Value);
            proposal = _proposals.Propose(
                RangeRecordType.GcThreshold,
                now,
                payload,
                null,
                ProposalQueue.Done,
                threshold
            );
        }

        if (proposal is not null)
            await proposal.Task;
        lock (_replica.Gate)
            return _replica.Store.GcThreshold;
    }

    /// <summary>Whether snapshots or positions may be in use that this leader does not know yet.</summary>
    private bool MayMissSnapshots() =>
        _leadership.Log!.Epoch > FirstEpoch
        && _leadership.Options.Time.GetElapsedTime(_leadership.ServesSince) < WaitAfterLeaderChange;

    /// <summary>
    /// Lowers a threshold below the versions that an undecided intent may create, and to the oldest snapshot that may
    /// still be read. Requires the gate.
    /// </summary>
    private Timestamp KeepVersionsInUse(Timestamp threshold)
    {
        var oldest = _replica.Transactions.Prepared.Oldest ?? _proposals.Ahead.Prepared.Oldest;
        if (oldest is { } intent && intent <= threshold)
            threshold = intent.Previous;
        return _reader.OldestSnapshot is { } snapshot && snapshot < threshold ? snapshot : threshold;
    }
}
