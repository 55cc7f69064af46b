using System.Diagnostics;

namespace GrainDb.Support;

/// <summary>
/// Lets a failed <c>Debug.Assert</c> end the test program with its stack trace, as it ends a node. xUnit would throw an
/// exception instead, which the engine may catch, so that the test passes. Every test program has this fixture.
/// </summary>
public sealed class FatalAssertions
{
    public FatalAssertions() => Trace.Listeners.Insert(0, new DefaultTraceListener());
}
