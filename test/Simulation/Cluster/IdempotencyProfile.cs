using GrainDb.Engine.State;

namespace GrainDb.Simulation.Cluster;

/// <summary>What the replicas of a run promise for idempotency keys.</summary>
/// <param name="Bounds">The bounds. Their guarantee outlasts every repetition of the run.</param>
/// <param name="UpgradedAfter">From when on leaders log terms. Before, they log as earlier versions do.</param>
internal sealed record IdempotencyProfile(IdempotencyBounds Bounds, TimeSpan UpgradedAfter)
{
    /// <summary>Clocks of eventual replicas jump by hours.</summary>
    private static readonly TimeSpan Guarantee = TimeSpan.FromHours(24);

    public static IdempotencyProfile Default { get; } = new(IdempotencyBounds.Default, TimeSpan.Zero);

    /// <summary>Whether the room fills within a run.</summary>
    public bool IsTight => Bounds != IdempotencyBounds.Default;

    /// <summary>A third of the runs has room for 2 to 40 records. Half of these begin before an upgrade.</summary>
    public static IdempotencyProfile Draw(Random random) =>
        random.Next(3) == 0
            ? new(
                new(Guarantee, (long)(300 * Math.Pow(20, random.NextDouble()))),
                TimeSpan.FromSeconds(random.Next(2) * 2 * random.NextDouble())
            )
            : Default;
}
