using GrainDb.Engine.Mvcc;

namespace GrainDb.Engine.Records;

/// <summary>What the name of a keyspace tells its ranges.</summary>
internal static class SystemNames
{
    public const string IndexPrefix = "system.index.";

    /// <summary>
    /// Whether it has the entries of an index. They grow with users' data, so unlike other system keyspaces it splits,
    /// obeys the memory guard, and is placed like the keyspace that it indexes.
    /// </summary>
    public static bool HasEntries(string keyspace) => keyspace.StartsWith(IndexPrefix, StringComparison.Ordinal);

    /// <summary>Whether it is a system keyspace without entries.</summary>
    public static bool HasOwnData(string keyspace) =>
        keyspace.StartsWith("system.", StringComparison.Ordinal) && !HasEntries(keyspace);

    /// <summary>An entry has fields before its key, so it can be longer than a key.</summary>
    public static bool IsEntry(string keyspace, ReadOnlyMemory<byte> key) =>
        key.Length is > 0 and < MvccLimits.MaxKeyBytes && HasEntries(keyspace);
}
