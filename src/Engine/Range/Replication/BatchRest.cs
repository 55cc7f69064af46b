namespace GrainDb.Engine.Replication;

/// <summary>
/// Lets a log rest between two batches while more records keep coming. Every batch costs the same messages, disk
/// flushes and wake-ups on every replica, whatever its size. Without a rest, a steady stream of requests makes many
/// small batches, which take processor time from those requests. So the log rests for a multiple of the time that the
/// last batch took, within a bound, and sends everything that came meanwhile together.
/// <para>
/// It does not wait for records that will not come. Clients that wait for an answer send nothing more, so the log sends
/// the batch once as many records wait as were recently pending. A few clients never wait.
/// </para>
/// The idea is the commit delay of PostgreSQL (<c>commit_delay</c>, <c>commit_siblings</c>), here adapted to disk and
/// load. Not thread-safe.
/// </summary>
/// <param name="longest">Bound of one rest; zero for none.</param>
/// <param name="time">Measures how long batches take.</param>
internal sealed class BatchRest(TimeSpan longest, TimeProvider time)
{
    /// <summary>
    /// The rest in multiples of the last batch's time: a log with more to come works a quarter of the time.
    /// </summary>
    public const int Multiple = 3;

    /// <summary>Timers count whole milliseconds: a shorter rest is none.</summary>
    public static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// With fewer pending records there is little to save, and they may wait for each other: the steps of a few
    /// transactions.
    /// </summary>
    public const int Fewest = 6;

    private const int Forgetting = 8; // the expectation falls by this fraction with every batch

    private long _leftAt;
    private long _arrivedAt;
    private TimeSpan _rest;

    /// <summary>How many records were recently pending.</summary>
    public int Expected { get; private set; }

    /// <summary>A batch is sent.</summary>
    public void Left() => _leftAt = time.GetTimestamp();

    /// <summary>The batch is committed.</summary>
    /// <param name="records">How many records it had.</param>
    /// <param name="waiting">How many wait now.</param>
    public void Arrived(int records, int waiting)
    {
        _arrivedAt = time.GetTimestamp();
        var rest = Multiple * time.GetElapsedTime(_leftAt, _arrivedAt);
        _rest = rest < longest ? rest : longest;
        Expected = Math.Max(records + waiting, Expected - Math.Max(1, Expected / Forgetting));
    }

    /// <summary>How long the waiting records wait for more; zero to send them now.</summary>
    /// <param name="waiting">How many records wait.</param>
    public TimeSpan For(int waiting)
    {
        if (waiting >= Expected || Expected < Fewest || _rest < Shortest)
            return TimeSpan.Zero;
        var left = _rest - time.GetElapsedTime(_arrivedAt);
        return left < Shortest ? TimeSpan.Zero : left;
    }
}
