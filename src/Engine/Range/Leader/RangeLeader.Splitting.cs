using System.Diagnostics;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Splitting the range. One record decides it. No transaction may be prepared at that moment, because other ranges know
/// the transactions of a range by its id. From the record on, this leader answers nothing any more: the next leader of
/// each part begins above everything that was read here.
/// </summary>
internal sealed partial class RangeLeader
{
    /// <summary>How long new transactions wait for those that are prepared.</summary>
    private static readonly TimeSpan SplitTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan SplitRound = TimeSpan.FromMilliseconds(5);

    /// <summary>Tries to propose a leader's last record. Null while it must wait, and after a failure.</summary>
    private delegate Proposal? LastRecord(out Failure? failure);

    /// <summary>
    /// Returns a key that divides the range into halves of about the same size; null if it has fewer than two keys.
    /// Takes some milliseconds per million versions.
    /// </summary>
    public byte[]? FindMiddle() => _replica.FindMiddle();

    /// <summary>
    /// Splits the range. Replicas of the new range must exist on the nodes of all voters, unfilled. The leadership is
    /// over afterwards, unless certainly nothing happened. It is refused while the voters change, and they do not
    /// change before the new range is led.
    /// </summary>
    /// <param name="key">The first key of the new range.</param>
    /// <param name="right">The new range.</param>
    /// <returns>
    /// Null if the range is split. If the outcome is unknown, the next leader knows it
    /// (<see cref="State.RangeReplica.Bound"/>).
    /// </returns>
    public async Task<Failure?> SplitAsync(ReadOnlyMemory<byte> key, RangeId right, RangeConfiguration voters)
    {
        if (key.IsEmpty || !Descriptor.Contains(key.Span) || key.Span.SequenceEqual(Descriptor.Start))
            return RangeFailures.Invalid("the key is not inside the range");
        if (await CheckRunsAsync(key.ToArray()) is { } damaged)
            return damaged;
        var head = new SplitCodec.Head(Descriptor.Generation + 1, key, right, voters);
        return await EndWithAsync(
            (out failure) => TryProposeSplit(head, out failure),
            SplittingFaults.AnswerAfterSplit
        );
    }

    /// <summary>
    /// Prepares no more transactions until the record can be proposed, and ends the leadership when it is committed.
    /// </summary>
    /// <param name="propose">Is repeated for up to <see cref="SplitTimeout"/>.</param>
    /// <param name="goesOn">A deliberate error: the leadership does not end.</param>
    private async Task<Failure?> EndWithAsync(LastRecord propose, bool goesOn)
    {
        Proposal? last;
        try
        {
            var started = _options.Time.GetTimestamp();
            while ((last = propose(out var failure)) is null)
            {
                if (failure is not null)
                    return failure;
                if (_options.Time.GetElapsedTime(started) > SplitTimeout)
                    return RangeFailures.TryAgain(
                        ErrorCode.Unavailable,
                        $"transactions in range {Range} were not decided in time"
                    );
                await Task.Delay(SplitRound, _options.Time);
            }
        }
        finally
        {
            lock (_replica.Gate)
                _leadership.IsSplitting = false;
        }

        if (!goesOn)
        {
            await SpreadAsync(last);
            await HandOverAsync(_options.Node);
        }

        return (await last.Task).Failure;
    }

    /// <summary>
    /// Waits until the record is committed and a quorum knows it. So the new replicas of a split are filled while the
    /// next leader of this range is elected, and not only after that.
    /// </summary>
    private async Task SpreadAsync(Proposal last)
    {
        var log = _leadership.Log!;
        await Task.WhenAny(last.Task, log.WaitUntilAsync(() => false, _acceptor.Options.DrainTimeout));
        if (last.Task.IsCompleted)
            await log.ConfirmAsync();
    }

    private Task<Failure?> CheckRunsAsync(byte[] key)
    {
        lock (_replica.Gate)
            return _replica.HasRuns
                ? _replica.ReadAsync(_replica.Store.OpenView(), view => RunSplitting.Check(view.Layers, key))
                : Task.FromResult<Failure?>(null);
    }

    /// <returns>Null if a transaction is still prepared, or after a failure.</returns>
    private Proposal? TryProposeSplit(SplitCodec.Head head, out Failure? failure)
    {
        lock (_replica.Gate)
        {
            failure = _leadership.Refusal
                ?? (Decisions.IsClosed ? RangeFailures.Invalid("the keyspace is being deleted") : null)
                ?? CheckFillable(head.Voters)
                ?? CheckRoomForCopy();
            _leadership.IsSplitting = true;
            _leadership.Log?.Hurry();
            if (failure is not null || (_transactions.HasPrepared && !SplittingFaults.SplitPrepared))
                return null;
            var payload = _proposals.NewPayload();
            SplitCodec.Encode(head, payload);
            if (ProposeLast(RangeRecordType.Split, payload.WrittenSpan.ToArray(), out failure) is not { } proposal)
                return null;
            _leadership.HasSplit = true;
            if (!SplittingFaults.AnswerAfterSplit)
                _leadership.Stop(_leadership.Divided());
            return proposal;
        }
    }

    private Proposal? ProposeLast(byte type, byte[] payload, out Failure? failure)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        var record = new TransactionalRecord(type, payload, TransactionId.None);
        var proposal = _proposals.Propose(
            type,
            _replica.Clock.Now(),
            payload,
            null,
            ProposalQueue.Done,
            transactional: record
        );
        failure = proposal is null ? _proposals.RefusalReason() : null;
        return proposal;
    }

    /// <summary>
    /// Each voter holds the upper part twice until the new range is led, and cannot refuse that once the split is in
    /// the log. The upper part is taken for half of the range.
    /// </summary>
    private Failure? CheckRoomForCopy()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (_replica.HasDamagedRun || _replica.IsGivingUp)
            return RangeFailures.TryAgain(ErrorCode.Unavailable, $"range {Range} has a damaged run");
        var (memory, bytes) = (_replica.Options.Memory, _replica.Store.AllocatedBytes / 2);
        if (_leadership.Log!.Room.FullVoters is [_, ..] full)
            return MemoryGuard.RefusalForPeers($"range {Range}", full);
        return _replica.NeedsRunsForCopy() || memory.AskForRoom(bytes)
            ? null
            : MemoryGuard.Refusal($"range {Range} cannot be split: {memory.DescribeNoRoom(bytes)}");
    }

    /// <summary>
    /// Returns why the replicas of the new range could not all be filled, each from the voter beside it; null if they
    /// could.
    /// </summary>
    private Failure? CheckFillable(RangeConfiguration voters)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return
            SplittingFaults.ChangeVotersMeanwhile
            || (
                HasSettledVoters
                && Configuration
                    .Voters.Select(voter => voter.Node)
                    .ToHashSet()
                    .SetEquals(voters.Voters.Select(voter => voter.Node))
            )
            ? null
            : RangeFailures.TryAgain(ErrorCode.Unavailable, $"range {Range} is changing its nodes");
    }
}
