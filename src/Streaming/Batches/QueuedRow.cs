using GrainDb.Client.Core;
using GrainDb.Providers.Rows;
using Orleans.Providers.Streams.Common;

namespace GrainDb.Providers.Batches;

/// <summary>What a silo keeps of a row, from its arrival until it is deleted or parked.</summary>
internal sealed class QueuedRow(Row row, StreamId stream, int events)
{
    public string Key { get; } = row.Key;

    public long Version { get; } = Versions.ToNumber(row.Version);

    public int Bytes { get; } = row.Value.Bytes.Length;

    public StreamId Stream => stream;

    public int Events => events;

    /// <summary>Null while the value is only in the database.</summary>
    public Row? Cached { get; set; } = row;

    public EventSequenceTokenV2 Token { get; set; } = null!;

    /// <summary>The timestamp at which its backlog got it.</summary>
    public long ArrivedAt { get; set; }
}
