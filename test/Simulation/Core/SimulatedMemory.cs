using GrainDb.Engine.Memory;

namespace GrainDb.Simulation.Core;

/// <summary>The memory of one machine. Its budget outlives a process; the sums do not.</summary>
internal sealed class SimulatedMemory(string node)
{
    /// <summary>The guard of the running process, or of the last one.</summary>
    public MemoryGuard Guard { get; private set; } = new(node, long.MaxValue);

    /// <summary>
    /// While things break, gives one machine after the other a budget near the few KiB that it uses, so that it passes
    /// through all levels. Afterwards all have room.
    /// </summary>
    public static void Squeeze(World world, IReadOnlyList<SimulatedMemory> machines, Func<bool> areThingsBreaking)
    {
        var random = world.NewRandom("budgets");
        Next();

        void Next()
        {
            if (!areThingsBreaking())
            {
                foreach (var machine in machines)
                    machine.Guard.BudgetBytes = long.MaxValue;
                return;
            }

            var index = random.Next(machines.Count);
            var guard = machines[index].Guard;
            guard.BudgetBytes =
                random.Next(3) == 0 ? long.MaxValue : 1 + (long)(guard.UsedBytes * (0.5 + random.NextDouble()));
            world.Trace.Write(world, null, $"machine {index + 1} has a budget of {guard.BudgetBytes}: {guard.Level}");
            world.Schedule(TimeSpan.FromMilliseconds(random.Next(400)), owner: null, Next);
        }
    }

    /// <summary>A process begins that has made its own guard.</summary>
    public void Start(MemoryGuard guard) => (guard.BudgetBytes, Guard) = (Guard.BudgetBytes, guard);
}
