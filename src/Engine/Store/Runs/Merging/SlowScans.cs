namespace GrainDb.Engine.Runs;

/// <summary>
/// Adds up the garbage over which scans have stepped, by interval of keys, until removing it costs less than they have.
/// Thread-safe.
/// </summary>
internal sealed class SlowScans
{
    /// <summary>A scan with fewer steps over garbage does not count.</summary>
    public const int LeastSteps = 64;

    /// <summary>What a flush and a checkpoint cost, in steps.</summary>
    private const int StepsOfPurge = 4096;

    /// <summary>Rewriting so many bytes costs about as much as one step.</summary>
    private const int BytesOfStep = 512;

    private const int MaxIntervals = 16;

    private readonly Lock _lock = new();
    private readonly List<(KeyInterval Keys, long Steps)> _intervals = [];

    public void Note(KeyInterval keys, long steps)
    {
        lock (_lock)
        {
            while (_intervals.FindIndex(other => other.Keys.Touches(keys)) is >= 0 and var index)
            {
                (keys, steps) = (keys.With(_intervals[index].Keys), steps + _intervals[index].Steps);
                _intervals.RemoveAt(index);
            }

            if (_intervals.Count == MaxIntervals)
                _intervals.Remove(_intervals.MinBy(interval => interval.Steps));
            _intervals.Add((keys, steps));
        }
    }

    /// <summary>Returns an interval whose garbage should go now, and forgets it; null if there is none.</summary>
    public KeyInterval? TakeDue(Layers layers)
    {
        lock (_lock)
        {
            var index = _intervals.FindIndex(interval =>
                interval.Steps
                >= StepsOfPurge
                    + (
                        layers.Runs.SelectMany(run => run.Files).Where(interval.Keys.Touches).Sum(file => file.Bytes)
                        / BytesOfStep
                    )
            );
            if (index < 0)
                return null;
            var due = _intervals[index].Keys;
            _intervals.RemoveAt(index);
            return due;
        }
    }
}
