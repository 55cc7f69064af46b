namespace GrainDb.Providers.Subscribers;

/// <summary>
/// Lets callers share a read. Nobody joins one that has begun, so each sees all that was committed before its call.
/// </summary>
internal sealed class SharedRead<T>(int maxKeys, Func<List<string>, Task<T>> read)
{
    private readonly Lock _gate = new();
    private Task<T>? _last;

    /// <summary>The keys of the last read, until it begins.</summary>
    private HashSet<string>? _keys;

    public Task<T> JoinAsync(string key)
    {
        lock (_gate)
        {
            if (_keys is null || (_keys.Count == maxKeys && !_keys.Contains(key)))
            {
                _last = ReadAsync(_last ?? Task.CompletedTask, _keys = new(StringComparer.Ordinal));
                _last.Ignore(); // its callers may fail before they await it
            }

            _keys.Add(key);
            return _last!;
        }
    }

    private async Task<T> ReadAsync(Task earlier, HashSet<string> keys)
    {
        await earlier.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing
                | ConfigureAwaitOptions.ContinueOnCapturedContext
                | ConfigureAwaitOptions.ForceYielding
        );
        lock (_gate)
            _keys = _keys == keys ? null : _keys;
        return await read([.. keys]);
    }
}
