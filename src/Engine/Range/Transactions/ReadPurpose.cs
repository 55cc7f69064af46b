namespace GrainDb.Engine.Transactions;

/// <summary>Why a transaction reads a key. A later member asks more of the commit than an earlier one.</summary>
internal enum ReadPurpose
{
    /// <summary>
    /// To write it, depending on its version or expiry. The value is not needed. The commit validates the key as it
    /// does every written one, so it does not count as a read.
    /// </summary>
    Write,

    /// <summary>For its value. The commit validates the key with serializable isolation.</summary>
    Value,

    /// <summary>For a check. The commit validates the key with any isolation.</summary>
    Check,
}
