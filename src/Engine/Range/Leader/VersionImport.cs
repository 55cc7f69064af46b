using System.Buffers;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Logs versions of a backup with their old timestamps. This changes the past, so clients must not reach the range yet.
/// The last import sets the GC threshold, and a range with a threshold imports nothing: a request that arrives late
/// cannot bring back a key that clients have deleted since.
/// </summary>
internal static class VersionImport
{
    public static async ValueTask<Failure?> RunAsync(
        Leadership leadership,
        ProposalQueue proposals,
        RangeImport request
    )
    {
        if (Check(leadership, request, out var newest) is { } invalid)
            return invalid;
        var payload = new ArrayBufferWriter<byte>(sizeof(ulong) + request.Versions.Length);
        var writer = new PayloadWriter(payload);
        writer.Timestamp(request.GcThreshold);
        writer.Bytes(request.Versions.Span);
        var record = new TransactionalRecord(RangeRecordType.Import, payload.WrittenMemory, TransactionId.None);
        return (await leadership.RunAsync(_ => Propose())).Failure;

        Attempted<WriteResult> Propose()
        {
            var replica = leadership.Replica;
            if (leadership.CheckServing(request.Generation) is { } refused)
                return WriteResult.Failed(refused);
            if (!replica.Store.GcThreshold.IsZero && !request.Versions.IsEmpty)
                return WriteResult.Failed(RangeFailures.Invalid($"range {leadership.Range} is not being restored"));
            if (!request.Versions.IsEmpty && leadership.CheckMemory(MemoryLevel.Full) is { } full)
                return WriteResult.Failed(full);

            // The record's timestamp is above its versions, so all later commits are, under any leader.
            if (!replica.Clock.TryReceive(newest))
                return WriteResult.Failed(RangeFailures.Invalid($"{newest} is too far ahead of this node's clock"));
            if (
                proposals.Propose(
                    record.Type,
                    replica.Clock.Now(),
                    record.Payload,
                    null,
                    ProposalQueue.Done,
                    transactional: record
                )
                is not { } proposal
            )
                return WriteResult.Failed(proposals.RefusalReason());
            return new(new(proposal.Task), null);
        }
    }

    /// <summary>
    /// Refuses what a replica could not apply or read, because a logged record can no longer be refused.
    /// </summary>
    private static Failure? Check(Leadership leadership, RangeImport request, out Timestamp newest)
    {
        newest = request.GcThreshold;
        if (request.Versions.Length > WalRecordCodec.MaxPayloadBytes - sizeof(ulong))
            return RangeFailures.Invalid($"{request.Versions.Length} bytes of versions do not fit into a record");
        try
        {
            foreach (var (key, version) in VersionBlock.Decode(request.Versions))
            {
                if (!leadership.Descriptor.Contains(key.Span))
                    return leadership.Moved();
                if (version.Value.Length > MvccLimits.MaxValueBytes)
                    return RangeFailures.Invalid(
                        $"a value has {version.Value.Length} bytes; the limit is {MvccLimits.MaxValueBytes}"
                    );
                _ = StoredValue.Read(version.Value);
                newest = Timestamp.Later(newest, version.Timestamp);
            }

            return null;
        }
        catch (InvalidDataException exception)
        {
            return RangeFailures.Invalid(exception.Message);
        }
    }
}
