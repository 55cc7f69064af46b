namespace GrainDb.Engine.Mvcc;

/// <summary>A row of a scan.</summary>
/// <param name="Key">The routing key. Its memory is immutable and stays valid.</param>
/// <param name="Version">The visible version. Its value is empty if only keys were requested.</param>
internal readonly record struct MvccRow(ReadOnlyMemory<byte> Key, MvccVersion Version);
