namespace GrainDb.Simulation.Claims;

/// <summary>Runs the callers of a mix for some time, and then cancels them. Thread-safe.</summary>
/// <param name="mix">The callers.</param>
/// <param name="program">Their way to the database.</param>
/// <param name="prefix">Of all keys. No other round may have it.</param>
/// <param name="time">Source of durations.</param>
internal sealed class MixRound(CallerMix mix, IMixProgram program, string prefix, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Tally> _tallies = mix.Kinds.ToDictionary(kind => kind.Name, _ => new Tally());

    public long CommitsOf(CallerKind kind) => _tallies[kind.Name].Commits;

    /// <summary>The longest call that has succeeded.</summary>
    public TimeSpan SlowestOf(CallerKind kind) => _tallies[kind.Name].Slowest;

    public Task RunAsync(TimeSpan duration) =>
        Task.WhenAll(
            mix.Kinds.SelectMany(kind =>
                Enumerable.Range(0, kind.Callers).Select(caller => RepeatAsync(kind, caller, duration))
            )
        );

    /// <summary>Compares each busy key with the calls that have counted in it; null if all agree.</summary>
    public async Task<string?> FindWrongCountAsync()
    {
        foreach (var key in mix.Kinds.SelectMany(kind => kind.Keys).Distinct())
        {
            var users = Array.FindAll(mix.Kinds, kind => kind.Keys.Contains(key));
            if (Array.Exists(users, kind => kind.Work == CallerWork.Put))
                continue;
            var counting = Array.FindAll(users, kind => kind.Work is CallerWork.Count or CallerWork.Update);
            var (least, doubts) = (counting.Sum(CommitsOf), counting.Sum(kind => _tallies[kind.Name].Doubts));
            if (await program.GetAsync(Prefixed(key)) is var count && !(count >= least && count <= least + doubts))
                return $"{key} has counted to {count}, after {least} commits and {doubts} uncertain calls";
        }

        return null;
    }

    private async Task RepeatAsync(CallerKind kind, int caller, TimeSpan duration)
    {
        await Task.Delay(duration * kind.During.From, time);
        using var end = new CancellationTokenSource(duration * (kind.During.Until - kind.During.From), time);
        var impatient = new List<Task>();
        while (!end.IsCancellationRequested)
        {
            if (kind.Patience is { } patience)
                impatient.Add(CallWithinAsync(patience));
            else
                await CallAsync(kind, caller, end.Token);
            await Task.Delay(kind.Pause, time);
        }

        await Task.WhenAll(impatient);

        async Task CallWithinAsync(TimeSpan patience)
        {
            using var late = new CancellationTokenSource(patience, time);
            await CallAsync(kind, caller, late.Token);
        }
    }

    private async Task CallAsync(CallerKind kind, int caller, CancellationToken cancellationToken)
    {
        var (keys, own) = (Array.ConvertAll(kind.Keys, Prefixed), $"{prefix}{kind.Name}/{caller}");
        var (began, succeeded, mayHaveCommitted) = (time.GetTimestamp(), false, false);
        try
        {
            succeeded = kind.Work switch
            {
                CallerWork.Get => await program.GetAsync(keys[0]) is not null,
                CallerWork.Put => await program.PutAsync(keys[0], 0),
                CallerWork.Update => await program.UpdateAsync(keys[0], Increment, cancellationToken),
                _ => await program.TransactAsync(
                    WorkAsync,
                    kind.NamesKeys ? keys : [],
                    isSerializable: kind.Work == CallerWork.Order,
                    cancellationToken
                ),
            };
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested) { }

        lock (_gate)
            _tallies[kind.Name].Add(succeeded, mayHaveCommitted, time.GetElapsedTime(began));

        long Increment(long value)
        {
            mayHaveCommitted = true;
            return value + 1;
        }

        async Task WorkAsync(IMixTransaction transaction)
        {
            mayHaveCommitted = false;
            var values = new List<(MixKey Key, long Value)>();
            foreach (var key in kind.OwnKeyIn is { } keyspace ? keys.Prepend(new(keyspace, own)) : keys)
                values.Add((key, await transaction.GetAsync(key)));
            await Task.Delay(kind.Wait, time, cancellationToken);
            foreach (var (key, value) in values)
                await transaction.PutAsync(kind.Work == CallerWork.Order ? key with { Key = own } : key, value + 1);
            mayHaveCommitted = true;
        }
    }

    private MixKey Prefixed(MixKey key) => key with { Key = prefix + key.Key };

    private sealed class Tally
    {
        public long Commits { get; private set; }
        public long Doubts { get; private set; }
        public TimeSpan Slowest { get; private set; }

        public void Add(bool succeeded, bool mayHaveCommitted, TimeSpan took)
        {
            if (succeeded)
                (Commits, Slowest) = (Commits + 1, took > Slowest ? took : Slowest);
            else if (mayHaveCommitted)
                Doubts++;
        }
    }
}
