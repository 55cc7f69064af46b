namespace GrainDb.Simulation.Disks;

/// <summary>Another program on a Windows machine, which opens the node's files at random.</summary>
/// <param name="random">Its own, so that it changes no other choice of the seed.</param>
/// <param name="longest">How long it may keep a file.</param>
/// <param name="isRunning">Whether it opens files now.</param>
internal sealed class ForeignReader(Random random, ForeignUse longest, Func<bool> isRunning)
{
    /// <summary>The renames and deletes that found their file in use.</summary>
    public int Collisions { get; private set; }

    public ForeignUse NextUse()
    {
        if (!isRunning() || random.Next(2) == 0)
            return ForeignUse.None;
        Collisions++;
        return random.Next(8) == 0 ? longest : ForeignUse.Brief;
    }
}
