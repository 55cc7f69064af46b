namespace GrainDb.Interfaces.Access;

/// <summary>What an API key permits. Each role includes those before it.</summary>
internal enum Role
{
    /// <summary>Reads metrics and health, and no data. Nodes of 0.7.0 cannot read a key with this role.</summary>
    Monitor = -1,

    /// <summary>Reads data and the state of the cluster.</summary>
    Reader,

    /// <summary>Changes data, and starts sagas.</summary>
    Writer,

    /// <summary>Changes keyspaces, nodes and ranges, and repairs sagas.</summary>
    Operator,

    /// <summary>Manages API keys, reads the audit log, and deletes keyspaces.</summary>
    Admin,
}
