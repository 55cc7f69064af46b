using System.Text.Json.Serialization;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// A forced failover or a recovery. Its row stays for good, because nodes and cursors from before it may come back at
/// any time.
/// </summary>
/// <param name="Id">The id of its operation.</param>
/// <param name="Region">The old home.</param>
/// <param name="To">The new home.</param>
/// <param name="UpTo">The successors have what was committed up to this timestamp.</param>
/// <param name="SwitchedAt">Above every timestamp that the readers knew, and below all of the successors.</param>
/// <param name="Keyspaces">The keyspaces whose ranges it replaced.</param>
/// <param name="Unlisted">Nodes with replicas of the old ranges that have not listed their lost writes yet.</param>
internal sealed record FailoverRow(
    string Id,
    string Region,
    string To,
    Timestamp UpTo,
    Timestamp SwitchedAt,
    string[] Keyspaces,
    string[] Unlisted
);

/// <summary>
/// A range that a forced failover or a recovery replaced. Its row stays for good, because transactions in other ranges
/// may name the old range.
/// </summary>
/// <param name="Range">The old range as it was.</param>
/// <param name="Failover">The id of the failover.</param>
/// <param name="Successor">The new range.</param>
/// <param name="Source">The reader from which the successor begins.</param>
/// <param name="Applied">The last record that this reader had applied.</param>
/// <param name="First">The id of the successor's first voter, on the reader's node.</param>
internal sealed record SuccessionRow(
    RangeDescriptor Range,
    string Failover,
    RangeId Successor,
    ReplicaDescriptor Source,
    Lsn Applied,
    Guid First
)
{
    /// <summary>
    /// If the source is an earlier copy: the range whose reader it is, which the same failover replaced. Else null.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RangeId? SplitOff { get; init; }

    /// <summary>
    /// Of a recovery, which takes the source's whole log: later writes are lost. Null for a failover.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Timestamp? KeptUpTo { get; init; }

    /// <summary>
    /// Whether the successor begins empty. The source's id is then that of its node's data directory.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsEmpty { get; init; }

    /// <summary>The range that has the source as a replica.</summary>
    public RangeId Holder => SplitOff ?? Range.Id;
}
