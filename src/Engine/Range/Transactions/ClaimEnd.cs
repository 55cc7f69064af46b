namespace GrainDb.Engine.Transactions;

/// <summary>What became of a claim in one queue, for metrics.</summary>
internal enum ClaimEnd
{
    /// <summary>It was granted, and its transaction came to a commit or a conflict in time.</summary>
    Released,

    /// <summary>It was granted, and its transaction was rolled back.</summary>
    Abandoned,

    /// <summary>It was granted, and held for too long.</summary>
    Lapsed,

    /// <summary>It was not granted: the wait was too long or was cancelled, or the queue was full or away.</summary>
    Denied,
}
