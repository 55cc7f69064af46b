using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Encodes the entries of a build as a file of a run, and logs it, so that no replica inserts or compresses them. This
/// changes the past, which is safe only because nobody reads an index during its build. A request may also arrive late
/// or twice. Its entries then lie below the tombstones that the indexer has written since, and so change nothing,
/// unless those tombstones were collected. So the leader refuses a timestamp that any threshold has reached.
/// </summary>
internal sealed class EntryFile(Leadership leadership, ProposalQueue proposals, RangeEntries request)
{
    /// <summary>The record must fit into the write queue of a range.</summary>
    public const int MaxKeyBytes = 5 << 20;

    /// <summary>Encoding so many entries takes about a millisecond.</summary>
    private const int SliceEntries = 4096;

    private readonly Timestamp _at = RunFaults.FileAtPresent ? leadership.Replica.Clock.Now() : request.At;
    private ReadOnlyMemory<byte> _unread = request.Keys;

    /// <summary>A stored value without origin, media type or content.</summary>
    private static ReadOnlySpan<byte> EmptyValue => [0];

    /// <returns>Null once the entries are durable.</returns>
    public async ValueTask<Failure?> LogAsync()
    {
        if (!SystemNames.HasEntries(leadership.Descriptor.Keyspace))
            return RangeFailures.Invalid($"range {leadership.Range} belongs to no index");
        if (request.Keys.Length is 0 or > MaxKeyBytes)
            return RangeFailures.Invalid($"{request.Keys.Length} bytes of entries; it must be 1 to {MaxKeyBytes}");
        lock (leadership.Replica.Gate)
        {
            // The router repeats a refused request, so it should not be encoded first.
            if (CheckRoom() is { } refused)
                return refused;
        }

        var runs = leadership.Replica.Options.Runs;
        var image = new ArrayBufferWriter<byte>(request.Keys.Length);
        var writer = new RunFileWriter(id: 0, runs?.Sizes ?? RunSizes.Default, bytes => image.Write(bytes));
        while (!_unread.IsEmpty)
        {
            var invalid = runs?.Lane is { } lane ? await lane.RunAsync(() => AddSlice(writer)) : AddSlice(writer);
            if (invalid is not null)
                return invalid;
        }

        var file = writer.Finish();
        var payload = RunImage.Encode(file, image.WrittenSpan);
        return (await leadership.RunAsync(_ => Propose(file, payload))).Failure;
    }

    /// <summary>Refuses what a replica could not read, because a logged record can no longer be refused.</summary>
    private Failure? AddSlice(RunFileWriter writer)
    {
        var rest = _unread.Span;
        for (var count = 0; count < SliceEntries && !rest.IsEmpty; count++)
        {
            if (
                !BinaryPrimitives.TryReadUInt16LittleEndian(rest, out var length)
                || length is 0 or > MvccLimits.MaxKeyBytes
                || length > rest.Length - sizeof(ushort)
            )
                return RangeFailures.Invalid("an entry has an invalid length");
            var key = rest.Slice(sizeof(ushort), length);
            if (key[0] < IndexLayout.EntryMark || !writer.Precedes(key, _at))
                return RangeFailures.Invalid("the keys must be entries in ascending order");
            writer.Add(key, _at, isTombstone: false, expiresAt: default, EmptyValue);
            rest = rest[(sizeof(ushort) + length)..];
        }

        _unread = _unread[^rest.Length..];
        return null;
    }

    private Failure? CheckRoom() =>
        leadership.CheckServing(request.Generation) ?? leadership.CheckMemory(MemoryLevel.Full);

    private Attempted<WriteResult> Propose(RunFile file, byte[] payload)
    {
        var replica = leadership.Replica;
        Debug.Assert(replica.Gate.IsHeldByCurrentThread);
        if (CheckRoom() is { } refused)
            return WriteResult.Failed(refused);
        var range = leadership.Descriptor;
        if (!range.Contains(file.FirstKey) || !range.Contains(file.LastKey))
            return WriteResult.Failed(leadership.Moved());

        // A range that was merged into this one has collected all its tombstones.
        var collected = Timestamp.Later(replica.Store.GcThreshold, proposals.ProposedThreshold);
        if (range.Growth is { } growth && growth.Covers(file.FirstKey))
            collected = Timestamp.Later(collected, growth.SealedAt);
        if (_at <= collected)
            return WriteResult.Failed(RangeFailures.TooOld(_at, collected));

        // The record's timestamp is above its versions, so all later commits are, under any leader.
        if (!replica.Clock.TryReceive(_at))
            return WriteResult.Failed(RangeFailures.Invalid($"{_at} is too far ahead of this node's clock"));
        var record = new TransactionalRecord(RangeRecordType.RunFile, payload, TransactionId.None);
        var now = replica.Clock.Now();
        if (
            proposals.Propose(record.Type, now, payload, null, ProposalQueue.Done, transactional: record)
            is not { } proposal
        )
            return WriteResult.Failed(proposals.RefusalReason());
        return new(new(proposal.Task), null);
    }
}
