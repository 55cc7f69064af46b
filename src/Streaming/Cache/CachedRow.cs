using GrainDb.Providers.Batches;
using Orleans.Providers.Streams.Common;

namespace GrainDb.Providers.Cache;

/// <summary>A row of a queue, from its arrival until all subscribers have passed it.</summary>
internal sealed class CachedRow(string key, long version, StreamId stream, int events)
{
    public string Key => key;

    public long Version => version;

    public StreamId Stream => stream;

    public int Events => events;

    /// <summary>Null while the value is only in the database.</summary>
    public StoredBatch? Value { get; set; }

    /// <summary>Its place in its <see cref="Lane"/>.</summary>
    public long Position { get; set; }

    public EventSequenceTokenV2 Token { get; set; } = null!;

    /// <summary>Somebody else has deleted it: an operator, or the queue's former receiver.</summary>
    public bool IsGone { get; set; }

    /// <summary>A cursor has given it out, and none was closed while it waited before it.</summary>
    public bool WasRead { get; set; }

    /// <summary>A subscriber has taken it.</summary>
    public bool WasDelivered { get; set; }
}
