using GrainDb.Engine.State;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>The remembered result of a write with an idempotency key.</summary>
/// <param name="Lsn">The LSN of the record that contains the result.</param>
/// <param name="Result">The result.</param>
internal sealed record StoredRequest(Lsn Lsn, RequestResult Result)
    : StoredResult(Result.Stamp, Result.Version, Result.Existed, Result.Version)
{
    public override long Bytes => base.Bytes + Result.Context.Length;

    /// <summary>Adds the result, unless it was already loaded from a checkpoint.</summary>
    public void AddTo(IdempotencyMemory<StoredRequest> memory)
    {
        if (memory.Find(Stamp.Key)?.Lsn >= Lsn)
            return;
        memory.Add(this);
        memory.Expire(Version);
    }
}
