using System.Reflection;
using System.Runtime.CompilerServices;

namespace GrainDb.Client.Core.Transactions;

/// <summary>
/// How long a delegate that names its keys took in its last attempt. Such a delegate usually commits at once, so only
/// its earlier calls can tell the queue that it is slow. It is only a hint. Thread-safe.
/// </summary>
internal sealed class DelegatePace
{
    private static readonly ConditionalWeakTable<MethodInfo, DelegatePace> ByMethod = [];

    private long _ticks;

    public TimeSpan LastDuration
    {
        get => new(Volatile.Read(ref _ticks));
        set => Volatile.Write(ref _ticks, value.Ticks);
    }

    /// <summary>The same for all delegates of one lambda or method.</summary>
    public static DelegatePace Of(Delegate work) => ByMethod.GetValue(work.Method, static _ => new());
}
