using System.Diagnostics.Metrics;

namespace GrainDb.Engine.Metrics;

/// <summary>
/// A node's meter that can have gauges whose series come and go, such as one for each index. OpenTelemetry has a fixed
/// number of places for the series of a metric, and frees them only with its meter. So each such gauge has a meter of
/// its own, which it replaces when the places are used up.
/// </summary>
internal sealed class LivingGauges(string node) : Meter(ProcessMeter.Meter.Name, version: null, [new("node", node)])
{
    /// <summary>The tag of an instrument that tells its exporter how many places it needs.</summary>
    public const string PlacesTag = "graindb.places";

    private const int LeastPlaces = 200;

    private readonly Lock _gate = new();
    private readonly HashSet<Meter> _meters = [];
    private bool _isDisposed;

    public void Add(string name, Func<IEnumerable<Measurement<double>>> observe, string unit, string description)
    {
        Create(LeastPlaces, former: null);

        void Create(int places, Meter? former)
        {
            var (meter, used) = (new Meter(Name, version: null, Tags), new HashSet<string>(StringComparer.Ordinal));

            // The former gauge must end first, or the new one would share its places. A listener walks a linked list
            // of its instruments. One without series leads it on from there, so it reads the new gauge in this round.
            meter.CreateObservableGauge(
                $"{name}.link",
                Array.Empty<Measurement<double>>,
                null,
                null,
                [new(PlacesTag, 1)]
            );
            former?.Dispose();
            meter.CreateObservableGauge(name, Observe, unit, description, [new(PlacesTag, places)]);
            lock (_gate)
            {
                if (!_isDisposed && _meters.Add(meter))
                    return;
            }

            meter.Dispose();

            List<Measurement<double>> Observe()
            {
                var living = observe().ToList();
                lock (_gate)
                {
                    used.UnionWith(living.Select(each => string.Join('\n', each.Tags.ToArray())));
                    if (used.Count <= places)
                        return living;
                    if (!_meters.Remove(meter))
                        return [];
                }

                Create(Math.Max(LeastPlaces, 2 * living.Count), meter);
                return [];
            }
        }
    }

    protected override void Dispose(bool disposing)
    {
        Meter[] meters;
        lock (_gate)
            (meters, _isDisposed) = ([.. _meters], true);
        Array.ForEach(meters, meter => meter.Dispose());
        base.Dispose(disposing);
    }
}
