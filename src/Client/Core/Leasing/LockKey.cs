namespace GrainDb.Client.Core.Leasing;

/// <summary>The key of a lock.</summary>
internal sealed record LockKey(string Keyspace, ReadOnlyMemory<byte> Key);
