namespace GrainDb.Client;

/// <summary>
/// What a keyspace stores, and what it does with concurrent writes. All but <see cref="Strong"/> are eventual
/// keyspaces.
/// </summary>
public enum KeyspaceKind
{
    /// <summary>Ordered keys with conditions, transactions and history, for <see cref="Keyspace{T}"/>.</summary>
    Strong,

    /// <summary>Concurrent values stay side by side, for <see cref="EventualKeyspace{T}"/>.</summary>
    Siblings,

    /// <summary>The newest value stays, for <see cref="EventualKeyspace{T}"/>.</summary>
    LastWriterWins,

    /// <summary>For <see cref="CounterKeyspace"/>.</summary>
    Counters,

    /// <summary>For <see cref="SetKeyspace"/>.</summary>
    Sets,

    /// <summary>For <see cref="MapKeyspace{T}"/>.</summary>
    Maps,

    /// <summary>For <see cref="RegisterKeyspace{T}"/>.</summary>
    Registers,
}
