using GrainDb.Engine.Memory;

namespace GrainDb.Engine.Tests.Memory;

/// <summary>Sets a guard's budget by what it uses now.</summary>
internal static class Squeeze
{
    public static void To(MemoryGuard guard, int percent) => guard.BudgetBytes = guard.UsedBytes * 100 / percent;

    public static void End(MemoryGuard guard) => guard.BudgetBytes = long.MaxValue;
}
