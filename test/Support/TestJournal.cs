using System.Collections.Concurrent;
using System.Diagnostics;
using Xunit.v3;

namespace GrainDb.Support;

/// <summary>
/// Writes a line when a test or its class begins and ends, if <c>GRAINDB_TEST_JOURNAL</c> names a directory. From it
/// the scripts of <c>.ci</c> name the slowest tests, and those that hang. Every test program has this fixture.
/// </summary>
public sealed class TestJournal : INotifyTestLifecycle, INotifyTestClassLifecycle
{
    private readonly string? _file = Environment.GetEnvironmentVariable("GRAINDB_TEST_JOURNAL") is { Length: > 0 } place
        ? Path.Combine(place, $"{Environment.ProcessId}.tsv")
        : null;

    private readonly ConcurrentDictionary<string, long> _began = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    public void OnTestStarting(IXunitTest test) => Begin("test", test.UniqueID, test.TestDisplayName);

    public void OnTestFinished(IXunitTest test) => End("test", test.UniqueID, test.TestDisplayName);

    public void OnTestClassStarting(IXunitTestClass testClass) =>
        Begin("class", testClass.UniqueID, testClass.TestClassName);

    public void OnTestClassFinished(IXunitTestClass testClass) =>
        End("class", testClass.UniqueID, testClass.TestClassName);

    private void Begin(string kind, string id, string name)
    {
        _began[id] = Stopwatch.GetTimestamp();
        Write("began", kind, name, TimeSpan.Zero);
    }

    private void End(string kind, string id, string name)
    {
        if (_began.TryRemove(id, out var began))
            Write("ended", kind, name, Stopwatch.GetElapsedTime(began));
    }

    /// <summary>Each line is in the file at once, because a program that hangs is killed.</summary>
    private void Write(string change, string kind, string name, TimeSpan took)
    {
        if (_file is null)
            return;
        lock (_gate)
            File.AppendAllText(_file, $"{change}\t{kind}\t{took.TotalSeconds:0.0}\t{name.ReplaceLineEndings(" ")}\n");
    }
}
