namespace GrainDb.Client.Http;

/// <summary>What the key by which a call finds its leader is to that call.</summary>
internal enum KeyRole
{
    /// <summary>The call is for this key.</summary>
    Single,

    /// <summary>The call reads this key and those above it. An empty key stands before all keys.</summary>
    ScanStart,

    /// <summary>The call reads the keys below this one, from the last. An empty key stands after all keys.</summary>
    ScanEnd,
}
