using GrainDb.Interfaces.Eventual;

namespace GrainDb.Simulation.Eventual;

/// <summary>
/// The majorities that a request has reached. A read must see a write if both reached a majority of the same replicas.
/// </summary>
/// <param name="Bits">Bit 0 for all replicas together, then one bit for each region.</param>
internal readonly record struct Majorities(int Bits)
{
    public bool IsNone => Bits == 0;

    /// <summary>What a level promises to a client in a region, which is counted from 0.</summary>
    public static Majorities Of(EventualLevel level, int region) =>
        new(
            level.Kind switch
            {
                EventualLevelKind.Quorum => 1,
                EventualLevelKind.Local => 2 << region,
                EventualLevelKind.Each or EventualLevelKind.All => ~0,
                _ => 0,
            }
        );

    public bool Overlaps(Majorities other) => (Bits & other.Bits) != 0;
}
