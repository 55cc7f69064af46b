using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;
using GrainDb.Shared.Writes;

namespace GrainDb.Client.Remote;

/// <summary>
/// Stores each batch in an eventual keyspace as one frame, which the node divides by partition. Each row replaces the
/// values that a read of its key finds. Thread-safe.
/// </summary>
internal sealed class EventualBatches(
    Transport transport,
    string keyspace,
    EventualLevel? level,
    CancellationToken cancellationToken
) : IBatchStore
{
    /// <summary>Larger than for a range, because every partition gets a part, and each part costs its calls.</summary>
    private const int FrameBytes = 4 * WriteFrame.FullBytes;

    private const int SingleRowsAtOnce = 32;

    /// <summary>Single puts must not follow this refusal, because a strong keyspace would take them.</summary>
    private const string OtherKind = "unsupported_for_family";

    private readonly EventualKeyspace<Blob> _keys = new(transport, keyspace, BlobFormat.Instance, level);
    private volatile bool _mayHaveStored;

    /// <summary>Learns of a row that is left out, because its key has these values. It may throw.</summary>
    public delegate void ExistingRow(RowBatch batch, int place, Siblings<Blob> found);

    /// <summary>Null if rows replace their keys. Otherwise no row is stored while its key exists.</summary>
    public ExistingRow? IfExisting { get; init; }

    public bool IsInTurn => false;

    public bool MayHaveStored => _mayHaveStored;

    public void Limit(RowBatch batch)
    {
        batch.RowLimit = WriteFrame.MaxRows;
        batch.ByteLimit = FrameBytes;
    }

    public async Task StoreAsync(RowBatch batch, bool isLast)
    {
        HttpBackend.RefuseInDelegate(transport);
        var left = await SendFrameAsync(batch);

        // Without the token, so that it ends only when its requests have. They still read the batch.
        var options = new ParallelOptions { MaxDegreeOfParallelism = SingleRowsAtOnce };
        await Parallel.ForEachAsync(left.Order(), options, async (place, _) => await StoreAloneAsync(batch, place));
    }

    /// <returns>
    /// The places of the rows that are not stored: those whose keys exist, or all if the frame is refused. That happens
    /// while a node runs 0.7.0, and if a row is wrong. The refusal of its own put then names the key.
    /// </returns>
    private async Task<int[]> SendFrameAsync(RowBatch batch)
    {
        var places = batch.Sorted;
        var plan = new FramePlan(keyspace, batch, places, RequiresAbsence: IfExisting is not null, Session: null);
        if (plan.Encode() is not { } frame)
            return places;
        var call = Call.WriteAgain(HttpMethod.Post, "/v1/load", frame, WriteFrame.MediaType);
        try
        {
            var answer = await transport.SendAsync(call.At(level).Named("load", keyspace), cancellationToken);
            if (answer.Failure is { Outcome: Outcome.NotApplied, IsTemporary: false, Code: not OtherKind })
                return places;
            var existing = answer.Read(WireJson.Default.LoadedRows).Existing;
            if (existing.Length < places.Length)
                _mayHaveStored = true;
            return Array.ConvertAll(existing, index => places[index]);
        }
        catch (GrainDbException failure) when (failure.Outcome != Outcome.NotApplied)
        {
            _mayHaveStored = true;
            throw;
        }
    }

    /// <summary>Another write after the read is concurrent, so the keyspace's policy merges the two.</summary>
    private async Task StoreAloneAsync(RowBatch batch, int place)
    {
        var key = batch.KeyAt(place).Copy();
        var found = await _keys.GetAsync(key, cancellationToken);
        if (IfExisting is not null && found.Values.Count > 0)
        {
            IfExisting(batch, place, found);
            return;
        }

        try
        {
            await _keys.PutAsync(key, batch.ValueAt(place), found.Context, batch.TtlAt(place), cancellationToken);
            _mayHaveStored = true;
        }
        catch (GrainDbException failure) when (failure.Outcome != Outcome.NotApplied)
        {
            _mayHaveStored = true;
            throw;
        }
    }
}
