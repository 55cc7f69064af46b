using System.Diagnostics;
using GrainDb.Engine.Memory;

namespace GrainDb.Engine.State;

/// <summary>What the replica counts and reserves at its node's <see cref="MemoryGuard"/>.</summary>
internal sealed partial class RangeReplica
{
    // Guarded by the gate.
    private readonly MemoryAccount _account;

    private volatile bool _lacksRoom;

    /// <summary>Whether the state stays on disk because the last <see cref="ReserveLoad"/> found no room.</summary>
    public bool LacksRoom => _lacksRoom && !IsLoaded;

    /// <summary>Bytes of large records that a leader has proposed and not applied. Guarded by the gate.</summary>
    internal long ProposedBytes { get; set; }

    /// <summary>Whether the checkpoint has its versions in itself, and they fit the disk but not the memory.</summary>
    private bool LoadsIntoRuns =>
        _unloaded is { HasRuns: false }
        && !_account.HasReservation
        && ShouldBypassMemory(Log.CheckpointBytes)
        && RunFiles!.HasRoom(Log.CheckpointBytes);

    /// <summary>
    /// Reserves room for <see cref="Load"/>, by the size of the checkpoint. The log behind it counts as it is applied:
    /// its size says little, because thresholds in it free memory.
    /// </summary>
    /// <returns>Why there is no room now; null if there is, or the state is loaded.</returns>
    public string? ReserveLoad()
    {
        var isReserving = _unloaded is not null && !LoadsIntoRuns;
        lock (Gate)
        {
            _lacksRoom = isReserving && _unloaded is not null && !_account.TryReserve(Log.CheckpointBytes);
            return _lacksRoom ? Options.Memory.DescribeNoRoom(Log.CheckpointBytes) : null;
        }
    }

    /// <summary>Whether a state of this size may take the place of the present one.</summary>
    internal bool AskForRoomInstead(long bytes)
    {
        lock (Gate)
            return Options.Memory.AskForRoom(bytes - _account.Bytes);
    }

    /// <summary>Tells the guard the present size. Call it after a batch of changes, with the gate.</summary>
    internal void CountMemory()
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        _account.Set(_state.AllocatedBytes + ProposedBytes);
        Options.Runs?.Cache.Trim();
        if (IsLoaded)
            RunFiles?.Room.Claim(_state.Store.PayloadBytes, HasRuns);
    }
}
