using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Sealing an empty range, so that the range after it can take its interval. One record decides it, and there is no
/// way back. See docs/protocols/merging.md.
/// </summary>
internal sealed partial class RangeLeader
{
    /// <summary>An older transaction may stay prepared for long, and others would wait in vain.</summary>
    private static readonly TimeSpan MaxPreparedAge = TimeSpan.FromSeconds(1);

    /// <summary>Whether <see cref="SealAsync"/> is worth an attempt now.</summary>
    internal bool MaySeal
    {
        get
        {
            lock (_replica.Gate)
                return CheckBare() is null
                    && !(_replica.Transactions.Prepared.Oldest < _replica.Clock.Now().Add(-MaxPreparedAge));
        }
    }

    /// <summary>Seals the range if it is bare. The leadership ends, unless certainly nothing happened.</summary>
    /// <returns>
    /// Null if the range is sealed. If the outcome is unknown, the next leader knows it
    /// (<see cref="RangeReplica.Seal"/>).
    /// </returns>
    internal Task<Failure?> SealAsync() => EndWithAsync(TryProposeSeal, MergingFaults.ServeAfterSeal);

    private Proposal? TryProposeSeal(out Failure? failure)
    {
        lock (_replica.Gate)
        {
            failure = CheckBare();
            _leadership.IsSplitting = true;
            _leadership.Log?.Hurry();
            if (
                failure is not null
                || (_transactions.HasPrepared && !MergingFaults.SealPrepared)
                || (_proposals.HasRecords && !MergingFaults.SealWithProposal)
                || !TryPassDecisions()
            )
                return null;
            var payload = RangeSeal.PayloadOf(_replica.Store.GcThreshold);
            var proposal = ProposeLast(RangeRecordType.Seal, payload, out failure);
            if (proposal is not null && !MergingFaults.ServeAfterSeal)
                _leadership.Stop(RangeFailures.Sealed(Range));
            return proposal;
        }
    }

    private Failure? CheckBare()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return _leadership.Refusal ?? (_replica.IsBare && HasSettledVoters ? null : RangeFailures.NotBare);
    }

    /// <summary>
    /// Raises the clock above the beginning of every transaction that this range refuses. These decisions end with the
    /// range, and the next one refuses all that began up to the seal instead.
    /// </summary>
    private bool TryPassDecisions()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return _replica.Clock.TryReceive(_replica.Transactions.Decisions.FindLastBeginning());
    }
}
