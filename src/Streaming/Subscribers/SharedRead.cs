namespace GrainDb.Providers.Subscribers;

/// <summary>
/// Lets callers share a read. Nobody joins one that has begun, so each sees all that was committed before its call.
/// Requires a scheduler that runs one task at a time.
/// </summary>
internal sealed class SharedRead<T>(int maxKeys, Func<List<string>, Task<T>> read)
{
    private Task<T>? _last;

    /// <summary>The keys of the last read, until it begins.</summary>
    private HashSet<string>? _keys;

    public Task<T> JoinAsync(string key)
    {
        if (_keys is null || (_keys.Count == maxKeys && !_keys.Contains(key)))
            _last = ReadAsync(_last ?? Task.CompletedTask, _keys = new(StringComparer.Ordinal));
        _keys.Add(key);
        return _last!;
    }

    private async Task<T> ReadAsync(Task earlier, HashSet<string> keys)
    {
        await earlier.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing
                | ConfigureAwaitOptions.ContinueOnCapturedContext
                | ConfigureAwaitOptions.ForceYielding
        );
        if (_keys == keys)
            _keys = null;
        return await read([.. keys]);
    }
}
