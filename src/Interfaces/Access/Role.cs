namespace GrainDb.Interfaces.Access;

/// <summary>What an API key permits. Each role includes those before it.</summary>
internal enum Role
{
    /// <summary>Reads data and the state of the cluster.</summary>
    Reader,

    /// <summary>Changes data, and starts sagas.</summary>
    Writer,

    /// <summary>Changes keyspaces, nodes and ranges, and repairs sagas.</summary>
    Operator,

    /// <summary>Manages API keys, reads the audit log, and deletes keyspaces.</summary>
    Admin,
}
