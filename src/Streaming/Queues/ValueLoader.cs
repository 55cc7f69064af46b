using System.Diagnostics;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Cache;

namespace GrainDb.Providers.Queues;

/// <summary>Reads the values that the cache lacks. A row that cannot be read stops only its own stream.</summary>
internal sealed class ValueLoader(StreamRows rows, QueueCache cache, QueueTimes times, QueueLog log)
{
    private const int GetsAtOnce = 16;

    /// <summary>When the load of a row failed last.</summary>
    private readonly Dictionary<CachedRow, long> _failedAt = [];
    private Task<Load[]>? _loading;

    /// <summary>Gives the cache what has been loaded, and begins the next load. It never waits.</summary>
    public void Step(CancellationToken stopping)
    {
        if (_loading is { IsCompleted: false })
            return;

        foreach (var load in _loading is { IsCompletedSuccessfully: true } ? _loading.Result : [])
        {
            if (load.HasFailed)
                _failedAt[load.Row] = Stopwatch.GetTimestamp();
            else
                cache.Loaded(load.Row, load.Value);
        }

        foreach (var (row, _) in _failedAt.Where(each => Stopwatch.GetElapsedTime(each.Value) >= times.Retry))
            _failedAt.Remove(row);
        var wanted = cache.Wanted(row => !_failedAt.ContainsKey(row));
        _loading = wanted.Count == 0 ? null : Task.Run(() => LoadAsync(wanted, stopping), CancellationToken.None);
    }

    private async Task<Load[]> LoadAsync(List<CachedRow> wanted, CancellationToken stopping)
    {
        var loads = new Load[wanted.Count];
        await Parallel.ForAsync(
            0,
            wanted.Count,
            new ParallelOptions { MaxDegreeOfParallelism = GetsAtOnce, CancellationToken = stopping },
            async (index, token) => loads[index] = await LoadAsync(wanted[index], token)
        );
        return loads;
    }

    private async Task<Load> LoadAsync(CachedRow row, CancellationToken stopping)
    {
        try
        {
            var stored = await rows.Table.GetAsync(row.Key, stopping);
            return new(row, stored is null ? null : rows.Decode(stored), HasFailed: false);
        }
        catch (Exception exception)
        {
            if (!stopping.IsCancellationRequested)
                log.Trouble("load an event", new InvalidDataException($"{row.Stream} waits. {exception.Message}"));
            return new(row, Value: null, HasFailed: true);
        }
    }

    private sealed record Load(CachedRow Row, StoredBatch? Value, bool HasFailed);
}
