using GrainDb.Engine.State;

namespace GrainDb.Simulation.Cluster;

/// <summary>What the replicas of a run promise for idempotency keys.</summary>
/// <param name="Bounds">The bounds. Their guarantee outlasts every repetition of the run.</param>
internal sealed record IdempotencyProfile(IdempotencyBounds Bounds)
{
    /// <summary>Clocks of eventual replicas jump by hours.</summary>
    private static readonly TimeSpan Guarantee = TimeSpan.FromHours(24);

    public static IdempotencyProfile Default { get; } = new(IdempotencyBounds.Default);

    /// <summary>Whether the room fills within a run.</summary>
    public bool IsTight => Bounds.RoomBytes != IdempotencyBounds.Default.RoomBytes;

    /// <summary>The same room, for clocks that jump further than the usual guarantee lasts.</summary>
    public IdempotencyProfile OverJumps => new(Bounds with { Guarantee = Guarantee });

    /// <summary>A third of the runs has room for 2 to 40 records.</summary>
    public static IdempotencyProfile Draw(Random random) =>
        random.Next(3) == 0
            ? new(new IdempotencyBounds(Guarantee, (long)(300 * Math.Pow(20, random.NextDouble()))))
            : Default;
}
