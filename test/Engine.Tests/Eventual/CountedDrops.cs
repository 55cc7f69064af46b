using System.Diagnostics.Metrics;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>Sums what one test adds to a counter, although other tests of the process use it too.</summary>
internal sealed class CountedDrops : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly int _thread = Environment.CurrentManagedThreadId;

    public CountedDrops(Counter<long> counter)
    {
        _listener.SetMeasurementEventCallback<long>(
            (_, value, _, _) =>
            {
                if (Environment.CurrentManagedThreadId == _thread)
                    Sum += value;
            }
        );
        _listener.EnableMeasurementEvents(counter);
    }

    public long Sum { get; private set; }

    public void Dispose() => _listener.Dispose();
}
