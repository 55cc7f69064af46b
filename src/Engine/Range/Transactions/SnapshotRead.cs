using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Transactions;

/// <summary>Reads a key for the database itself in a client's transaction, whose commit then validates it.</summary>
/// <param name="keyspace">Name of the keyspace.</param>
/// <param name="key">The user's key.</param>
internal delegate ValueTask<ReadResult> SnapshotRead(string keyspace, ReadOnlyMemory<byte> key);
