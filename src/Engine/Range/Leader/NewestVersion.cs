using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The newest version of a key in the order of the log. The conditions of writes are checked against it.
/// </summary>
/// <param name="Version">The commit timestamp; zero if the key was never written.</param>
/// <param name="Exists">Whether the version is neither a deletion nor expired.</param>
/// <param name="IsProposed">
/// Whether the version is not committed yet. An answer that depends on it must wait for the commit.
/// </param>
internal readonly record struct NewestVersion(Timestamp Version, bool Exists, bool IsProposed)
{
    /// <summary>When the version expires; zero for never.</summary>
    public Timestamp ExpiresAt { get; init; }

    public bool Meets(WriteCondition condition) => WriteRules.Holds(condition, Exists, Version);

    /// <summary>Creates the failure for a write whose condition is false.</summary>
    public Failure Mismatch() =>
        Failure.NotApplied(
            ErrorCode.VersionMismatch,
            Exists ? $"the key has version {Version}" : "the key does not exist"
        ) with
        {
            CurrentVersion = Exists ? Version : Timestamp.Zero,
        };
}
