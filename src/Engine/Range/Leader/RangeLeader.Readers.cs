using System.Diagnostics;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The readers of the range. They are not in its log: the host names them, at first by
/// <see cref="RangeLeaderOptions.Descriptor"/>.
/// </summary>
internal sealed partial class RangeLeader
{
    // Guarded by the gate. Null until the host names others than the descriptor has.
    private ReplicaDescriptor[]? _readers;

    /// <summary>
    /// Tells the region of a node, or null if that is not known. It must be quick and take no locks. Writes that wait
    /// for regions use it.
    /// </summary>
    public Func<string, string?> RegionOf { get; set; } = static _ => null;

    /// <summary>The replicas that get the log without voting.</summary>
    public IReadOnlyList<ReplicaDescriptor> Readers
    {
        get
        {
            lock (_replica.Gate)
                return NamedReaders;
        }
    }

    private ReplicaDescriptor[] NamedReaders
    {
        get
        {
            Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
            return _readers ?? Descriptor.Readers ?? [];
        }
    }

    /// <summary>
    /// Names the replicas that get the log without voting. They must exist. They count for no quorum, and no commit
    /// waits for them.
    /// </summary>
    public void SetReaders(ReplicaDescriptor[] readers)
    {
        lock (_replica.Gate)
        {
            _readers = readers;
            _leadership.Log?.SetReaders(readers);
        }
    }

    /// <summary>What this leader knows of a reader.</summary>
    public ReaderState StateOf(Guid reader) => _leadership.Log?.StateOf(reader) ?? ReaderState.Behind;
}
