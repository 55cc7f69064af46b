namespace GrainDb.Simulation.Core;

/// <summary>
/// Draws values for bounds. Most stay as they are, because a tiny bound that refuses work hides those behind it.
/// </summary>
internal sealed class TinyValues(Random random)
{
    /// <summary>Whether the next bound is tiny.</summary>
    public bool Chooses() => random.Next(3) == 0;

    /// <summary>The usual value, or one from 1 to <paramref name="most"/>. Each magnitude is as likely.</summary>
    public int Or(int usual, int most) => Chooses() ? UpTo(most) : usual;

    public long Or(long usual, int most) => Chooses() ? UpTo(most) : usual;

    public int UpTo(int most) => (int)Math.Pow(most + 1, random.NextDouble());
}
