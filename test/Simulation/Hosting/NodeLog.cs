using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Logging;

namespace GrainDb.Simulation.Hosting;

/// <summary>
/// Writes a node's log into the trace, and ends the run at an error that no fault of the run explains.
/// </summary>
internal sealed class NodeLog(Machine machine, SimulatedProcess process) : ILogger, ILoggerFactory
{
    private const int JournalLost = 1060;
    private const int LogShort = 1066;
    private const int BrokenReplica = 1300;
    private const int BrokenPartition = 2100;
    private const int PartitionNotOpened = 2101;
    private const int LastHintsLost = 2122;
    private const int DamagedRun = 1150;
    private const int NotReaped = 2700;

    /// <summary>Whether a fault of the disk or the network can cause an exception.</summary>
    public static bool IsExpected(Exception exception) =>
        exception
            is IOException
                or WalBrokenException
                or WalCorruptionException
                or SimulatedCrashException
                or GrainDbException
                or TimeoutException
                or NodeDownException;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose() { }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information || process.World.Trace.IsOn;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (!process.IsAlive)
            return;
        if (process.World.Trace.IsOn)
            machine.Trace($"[{eventId.Id}] {formatter(state, exception)} {exception?.Message}");
        machine.Logged.Add(eventId.Id);
        var isExplained = eventId.Id switch
        {
            JournalLost or LogShort or LastHintsLost => machine.HadDamage, // no crash alone may cost a vote
            BrokenReplica or BrokenPartition or DamagedRun => IsExplained(formatter(state, exception)),
            PartitionNotOpened => machine.HadDiskError || Names(formatter(state, exception), "memory"),
            NotReaped => !Names(formatter(state, exception), "Exception:"), // the reaper passes it on as text
            _ => exception is null || (IsExpected(exception) && IsExplained(exception.Message)),
        };
        if (!isExplained)
            process.World.Fail($"{machine.Name}: {formatter(state, exception)} {exception}");
    }

    /// <summary>A host gives the reason of a broken replica only as text.</summary>
    private bool IsExplained(string reason) =>
        (machine.MayFindDamage(reason) && Names(reason, "corruption in", "damaged runs"))
        || (machine.HadDiskError && Names(reason, "simulated", "disk full", "volume is away"));

    private static bool Names(string reason, params string[] causes) =>
        Array.Exists(causes, cause => reason.Contains(cause, StringComparison.Ordinal));
}
