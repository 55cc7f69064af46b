using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.State;

/// <summary>The idempotency records of a replica at one moment.</summary>
/// <param name="Bytes">The memory that they take.</param>
/// <param name="Oldest">The commit timestamp of the oldest one; zero if there is none.</param>
internal readonly record struct IdempotencyFigures(long Bytes, Timestamp Oldest)
{
    internal IdempotencyFigures Plus(IdempotencyFigures other) =>
        new(
            Bytes + other.Bytes,
            Oldest.IsZero || (!other.Oldest.IsZero && other.Oldest < Oldest) ? other.Oldest : Oldest
        );
}
