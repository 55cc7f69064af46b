using System.Diagnostics;

namespace GrainDb.Simulation.Core;

/// <summary>
/// Fails the run in which a <c>Debug.Assert</c> of the engine fails. An exception alone would not, because the engine
/// catches exceptions in many places. Each run has one thread, so the thread tells the runs of a process apart. Outside
/// a run the next listener ends the process.
/// </summary>
internal sealed class AssertionListener : TraceListener
{
    [ThreadStatic]
    private static World? _running;

    static AssertionListener() => System.Diagnostics.Trace.Listeners.Insert(0, new AssertionListener());

    /// <summary>Reports this thread's failed assertions to a world until the result is disposed.</summary>
    public static Scope ReportTo(World world)
    {
        var scope = new Scope(_running);
        _running = world;
        return scope;
    }

    public override void Fail(string? message, string? detailMessage)
    {
        if (_running is not { } world)
            return;
        world.Fail($"an assertion failed: {message}\n{new StackTrace(fNeedFileInfo: true)}");
        throw new UnreachableException(message); // so neither the next listener nor the code after the assertion runs
    }

    public override void Write(string? message) { }

    public override void WriteLine(string? message) { }

    internal readonly ref struct Scope(World? outer)
    {
        public void Dispose() => _running = outer;
    }
}
