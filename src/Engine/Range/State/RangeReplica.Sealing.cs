using System.Diagnostics;
using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.State;

/// <summary>Whether a replica has anything that the range after it would need, if that took its interval.</summary>
internal sealed partial class RangeReplica
{
    /// <summary>Null unless the replica has applied a seal. It takes no gate: a seal never changes.</summary>
    internal RangeSeal? Seal => _state.Seal;

    /// <summary>
    /// Whether it has no version, not even a tombstone, and no result that somebody may still ask for. Prepared
    /// transactions do not count.
    /// </summary>
    internal bool IsBare
    {
        get
        {
            Debug.Assert(Gate.IsHeldByCurrentThread);
            return IsLoaded
                && (Store.Versions == 0 || (MergingFaults.SealWithTombstones && HasOnlyDeadKeys()))
                && _state.Splits.Count == 0
                && !HasDamagedRun
                && !IsGivingUp
                && !Transactions.IsClosed
                && (Transactions.Unsettled.Count == 0 || MergingFaults.SealUnsettled)
                && (!Transactions.HasResults || MergingFaults.SealWithResults);
        }
    }

    /// <summary>
    /// Returns a GC threshold after which no version is left; null if there is none, or the versions are in runs. Walks
    /// over all versions with the gate, so it is for a replica that is idle.
    /// </summary>
    internal Timestamp? FindEmptyingThreshold()
    {
        lock (Gate)
        {
            if (!IsLoaded)
                return null;
            var store = Store;
            return store.Versions == 0 ? Timestamp.Later(AppliedTimestamp, store.GcThreshold.Next)
                : HasRuns ? null
                : store.Table.FindThresholdThatFrees(bytes => bytes >= store.PayloadBytes);
        }
    }

    private bool HasOnlyDeadKeys()
    {
        if (HasRuns)
            return false;
        var living = new List<MvccRow>();
        Store.Scan(new([], null, Timestamp.Max, 1, int.MaxValue, false, true), living);
        return living.Count == 0;
    }
}
