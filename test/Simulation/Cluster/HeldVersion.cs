using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Simulation.Cluster;

/// <summary>A version that a replica holds.</summary>
internal sealed record HeldVersion(MvccVersion Stored)
{
    public Timestamp Commit => Stored.Timestamp;

    /// <summary>Null for a delete.</summary>
    public string? Value =>
        Stored.IsTombstone ? null : Encoding.UTF8.GetString(StoredValue.Read(Stored.Value).Value.Span);

    public TransactionId Writer => StoredValue.ReadOrigin(Stored.Value.Span)?.Transaction ?? TransactionId.None;
}
