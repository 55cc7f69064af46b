namespace GrainDb.Interfaces.Nodes;

/// <summary>Counts the operations that a node's HTTP API has answered with <c>overloaded</c>. Thread-safe.</summary>
internal sealed class OverloadRefusals
{
    private long _total;

    /// <summary>Since the node started.</summary>
    public long Total => Interlocked.Read(ref _total);

    public void Add() => Interlocked.Increment(ref _total);
}
