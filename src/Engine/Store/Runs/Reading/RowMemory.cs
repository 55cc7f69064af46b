namespace GrainDb.Engine.Runs;

/// <summary>Where the key and value of a cursor lie, and so whether its reader may keep them.</summary>
internal enum RowMemory
{
    /// <summary>They stay valid, and their memory is in use anyway.</summary>
    Table,

    /// <summary>They stay valid, but whoever keeps them keeps their whole block in memory.</summary>
    Block,

    /// <summary>They are overwritten once the cursor moves.</summary>
    PooledBuffer,
}
