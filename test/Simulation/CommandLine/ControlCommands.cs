using System.Collections.Concurrent;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.CommandLine;

/// <summary>Seeds of nodes with the real control plane.</summary>
internal static class ControlCommands
{
    /// <returns>Exit code: 0 when no promise was broken, 1 when one was.</returns>
    public static int Execute(Func<int, Trace, string?> one, int from, int many, Trace trace, TextWriter output)
    {
        var (failed, gate) = (0, new Lock());
        Parallel.ForEach(
            Partitioner.Create(Enumerable.Range(from, many), EnumerablePartitionerOptions.NoBuffering),
            new() { MaxDegreeOfParallelism = Environment.ProcessorCount },
            seed =>
            {
                if (one(seed, trace) is not { } violation)
                    return;
                lock (gate)
                {
                    failed++;
                    output.WriteLine($"VIOLATION seed {seed}: {violation}");
                }
            }
        );
        output.WriteLine($"{many} seeds: {failed} broke a promise");
        return failed == 0 ? 0 : 1;
    }
}
