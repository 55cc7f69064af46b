using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.CommandLine;

/// <summary>Seeds of nodes with the real control plane.</summary>
internal static class ControlCommands
{
    /// <returns>Exit code: 0 when no promise was broken, 1 when one was.</returns>
    public static int Execute(Func<int, Trace, string?> one, int from, int many, Trace trace, TextWriter output)
    {
        var failed = Enumerable
            .Range(from, many)
            .AsParallel()
            .AsOrdered()
            .Select(seed => (Seed: seed, Violation: one(seed, trace)))
            .Where(run => run.Violation is not null)
            .ToList();
        foreach (var (seed, violation) in failed)
            output.WriteLine($"VIOLATION seed {seed}: {violation}");
        output.WriteLine($"{many} seeds: {failed.Count} broke a promise");
        return failed.Count == 0 ? 0 : 1;
    }
}
