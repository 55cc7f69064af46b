using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Transactions;

/// <summary>What one step of the deletion of an interval did.</summary>
/// <param name="Deleted">How many keys it deleted.</param>
/// <param name="ResumeKey">Where the next step begins; empty for the start, and null if none is needed.</param>
/// <param name="Timestamp">Of its commit, or of the snapshot in which it found no key.</param>
/// <param name="IsRepeated">Whether the same request took effect earlier.</param>
public sealed record DeletionStep(int Deleted, byte[]? ResumeKey, Timestamp Timestamp, bool IsRepeated);
