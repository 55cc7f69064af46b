using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>
/// The configurations in one replica's log. A configuration takes effect when its record is appended, even before the
/// commit. If the record is truncated, the previous one applies again. The owner synchronizes.
/// </summary>
internal sealed class ConfigurationLog(RangeConfiguration initial)
{
    private readonly List<(Lsn Lsn, RangeConfiguration Configuration)> _entries = [(Lsn.Zero, initial)];

    public RangeConfiguration Current => _entries[^1].Configuration;

    /// <summary>Returns the configuration that applies at a position.</summary>
    public RangeConfiguration At(Lsn lsn)
    {
        var index = _entries.Count - 1;
        while (index > 0 && _entries[index].Lsn > lsn)
            index--;
        return _entries[index].Configuration;
    }

    public void Append(Lsn lsn, RangeConfiguration configuration) => _entries.Add((lsn, configuration));

    public void TruncateSuffix(Lsn from) => _entries.RemoveAll(entry => entry.Lsn >= from && entry.Lsn != Lsn.Zero);

    /// <summary>Removes configurations that are only needed for positions before <paramref name="lsn"/>.</summary>
    public void Forget(Lsn lsn)
    {
        while (_entries.Count > 1 && _entries[1].Lsn <= lsn)
            _entries.RemoveAt(0);
    }
}
