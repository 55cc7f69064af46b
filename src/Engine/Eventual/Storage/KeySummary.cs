namespace GrainDb.Engine.Eventual;

/// <summary>What the tree and the counts of a replica have of one state. It keeps no value in memory.</summary>
/// <param name="Hash">Its hash in the tree.</param>
/// <param name="Bytes">The size of the encoded state.</param>
/// <param name="IsMortal">Whether it is deleted or will expire.</param>
/// <param name="IsConflicted">Whether it has more than one sibling.</param>
internal readonly record struct KeySummary(ulong Hash, int Bytes, bool IsMortal, bool IsConflicted);
