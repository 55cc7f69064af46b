namespace GrainDb.Simulation.Disks;

/// <summary>The bytes of a file that one sync has made durable.</summary>
/// <param name="Start">The offset of the first.</param>
/// <param name="End">The offset after the last.</param>
/// <param name="IsKnown">
/// Whether a slot must tell of it: the disk could take one just then, and has not lost power since.
/// </param>
internal readonly record struct Flush(int Start, int End, bool IsKnown)
{
    public bool Touches(int start, int end) => start < End && Start < end;
}
