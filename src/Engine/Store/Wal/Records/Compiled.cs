using System.Runtime.CompilerServices;

namespace GrainDb.Engine.Wal;

/// <summary>How the runtime compiles the methods that a young node calls for each record or version.</summary>
internal static class Compiled
{
    /// <summary>
    /// Optimized from the first call. The runtime begins to count calls only once it has compiled nothing new for a
    /// while, which does not happen during a start. So a node would load most of its data with unoptimized code. Such a
    /// method gets neither precompiled code nor profile-guided optimization, so use this only where a profile shows it.
    /// </summary>
    public const MethodImplOptions AtOnce = MethodImplOptions.AggressiveOptimization;
}
