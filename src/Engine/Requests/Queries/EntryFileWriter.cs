using System.Buffers.Binary;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Sends the sorted entries of a build to their ranges in large pieces, each of which becomes a file of a run. No piece
/// checks the row of progress. Its entries get the row's version as their timestamp instead, as if they had been
/// committed with it. So a piece that comes late lies below all that a successor has written since.
/// </summary>
/// <param name="index">Nobody may read it yet.</param>
/// <param name="context">The node.</param>
/// <param name="chunk">Sorted, and without deletions.</param>
/// <param name="at">The version of a row that has a successor write the same entries again.</param>
internal sealed class EntryFileWriter(CatalogIndex index, IndexContext context, EntryChunk chunk, Timestamp at)
{
    /// <returns>False if the caller must write the whole chunk in another way.</returns>
    public async Task<bool> TryWriteAsync(CancellationToken stopping)
    {
        if (!IsWorthwhile())
            return false;

        // One piece is encoded while the one before it is replicated.
        var previous = Task.FromResult<Failure?>(null);
        Failure? failure = null;
        for (var from = 0; from < chunk.Count && failure is null; )
        {
            var (end, bytes) = MeasurePiece(from);
            var sent = SendAsync(from, end, bytes, stopping);
            sent.Abandon();
            failure = await previous;
            previous = sent;
            from = end;
        }

        failure = await previous ?? failure;
        if (failure is null or { Code: ErrorCode.SnapshotTooOld })
            return failure is null;
        throw new GrainDbException(failure);
    }

    /// <summary>A small index stays in memory, and a single replica would only decode the files again.</summary>
    private bool IsWorthwhile() =>
        chunk.Bytes >= context.Sizes.FileBytes
        && context.Catalog.Current is { } view
        && view.AllNodesKnow(NodeRow.FormatOf080)
        && index.FindEntries(view)?.Ranges[0].Replicas.Length > 1;

    private (int End, int Bytes) MeasurePiece(int from)
    {
        var bytes = 0;
        for (; from < chunk.Count && bytes < context.Sizes.FileBytes; from++)
            bytes += sizeof(ushort) + chunk[from].Length;
        return (from, bytes);
    }

    /// <summary>Each attempt cuts the piece by the bounds that it knows, because ranges split during a build.</summary>
    private async Task<Failure?> SendAsync(int from, int end, int bytes, CancellationToken stopping)
    {
        Failure? failure = null;
        for (var sentUpTo = from; from < end && failure is null; from = sentUpTo)
            failure = await context.Router.RunAsync(
                RequestKind.Read, // it may be repeated like one
                view =>
                {
                    if (index.FindEntries(view)?.Find(chunk[from]) is not { } range)
                        return new(KeyRoute.NoKeyspace(index.Entries));
                    sentUpTo = range.End is { } bound ? Math.Min(end, chunk.CountBelow(bound)) : end;
                    var request = new RangeEntries(Pack(from, sentUpTo, bytes), at, range.Generation);
                    return context.Router.Leader(range.Id).AddEntriesAsync(request);
                },
                IndexContext.CallTimeout,
                stopping,
                view => [index.FindEntries(view)?.Find(chunk[from])]
            );
        return failure;
    }

    private ReadOnlyMemory<byte> Pack(int from, int end, int mostBytes)
    {
        var keys = GC.AllocateUninitializedArray<byte>(mostBytes);
        var rest = keys.AsSpan();
        for (var next = from; next < end; next++)
        {
            var entry = chunk[next];
            BinaryPrimitives.WriteUInt16LittleEndian(rest, (ushort)entry.Length);
            entry.CopyTo(rest[sizeof(ushort)..]);
            rest = rest[(sizeof(ushort) + entry.Length)..];
        }

        return keys.AsMemory(..^rest.Length);
    }
}
