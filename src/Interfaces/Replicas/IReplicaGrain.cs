using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Replicas;

/// <summary>
/// One replica, addressed by <c>range@node</c>. It is only ever activated on that node: while the node is down, calls
/// fail. A call that times out may have taken effect. Every call can be repeated.
/// </summary>
[Alias("graindb.replica-grain")]
public interface IReplicaGrain : IGrainWithStringKey
{
    /// <summary>Asks for a promise. The replica stores it durably before it answers.</summary>
    [Alias("promise"), ResponseTimeout("00:00:01")]
    Task<PromiseAnswer> PromiseAsync(PromiseRequest request);

    /// <summary>
    /// Appends records, or, without records, renews the lease. The replica stores them durably before it answers.
    /// </summary>
    [Alias("append"), ResponseTimeout("00:00:01")]
    Task<AppendAnswer> AppendAsync(AppendRequest request);

    /// <summary>Returns records of the log to the candidate that has the replica's promise.</summary>
    [Alias("fetch"), ResponseTimeout("00:00:05")]
    Task<FetchAnswer> FetchAsync(FetchRequest request);

    /// <summary>Receives one block of a snapshot.</summary>
    [Alias("snapshot"), ResponseTimeout("00:00:05")]
    Task<SnapshotAnswer> ReceiveSnapshotAsync(SnapshotChunk chunk);

    /// <summary>Ends a leader's lease early.</summary>
    [Alias("release"), ResponseTimeout("00:00:01")]
    Task ReleaseAsync(ReleaseNotice notice);

    /// <summary>Reads one key of this replica's applied state.</summary>
    [Alias("read"), ResponseTimeout("00:00:05")]
    ValueTask<ReadResult> ReadAsync(RangeRead request);

    /// <summary>Reads a page of this replica's applied state.</summary>
    [Alias("scan"), ResponseTimeout("00:00:30")]
    ValueTask<ScanResult> ScanAsync(RangeScan request);
}
