using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Scenarios;
using GrainDb.OrleansApp;

namespace GrainDb.Faults.Providers;

/// <summary>
/// Three silos on a server. Subscribers join, leave, stay busy, outlast <c>ResponseTimeout</c> and throw, while silos
/// are killed. One never takes an event. Two silos lose answers of <c>PubSubStore</c>, and only one has the class of
/// the implicit subscribers. The seed decides what subscribers do, but not how the processes interleave. Each
/// subscriber gets its events in order, or they are listed as skipped.
/// </summary>
public sealed class SubscribersUnderKillsTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Streams = 12;
    private const int MostSubscribers = 30;

    /// <summary>Only some of the subscribers that join a flowing stream meet a deliberate error.</summary>
    private const int JoinsThatShowAnError = 20;

    private readonly TemporaryDirectory _data = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(40) };
    private readonly List<AppSilo> _silos = [];
    private readonly ConcurrentQueue<(int Stream, long Number)> _committed = new();
    private readonly ConcurrentDictionary<string, Joined> _subscribers = new();
    private GrainDbProcess? _database;
    private long _numbers;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Each_subscriber_gets_its_events_in_order_or_they_are_listed_as_skipped() =>
        Assert.Empty(await RunAsync(random => KillAsync(random, FaultRun.Duration ?? TimeSpan.Zero)));

    [LongFact]
    public async Task A_rolling_upgrade_from_the_last_release_loses_nothing()
    {
        var release = Environment.GetEnvironmentVariable("GRAINDB_FAULTS_RELEASE_APP");
        Assert.SkipWhen(
            string.IsNullOrEmpty(release),
            "only if GRAINDB_FAULTS_RELEASE_APP names a release's OrleansApp"
        );
        Assert.Empty(await RunAsync(_ => UpgradeAsync(), release));
    }

#if DEBUG
    [LongTheory, InlineData("RemembersSubscribers"), InlineData("NeedsNoReceipt")]
    public async Task A_deliberate_error_is_noticed(string error) =>
        Assert.Contains(
            await RunAsync(_ => JoinsAsync(JoinsThatShowAnError), release: null, $"DeliberateError=GrainDb.{error}"),
            fault => fault.Contains("has lost", StringComparison.Ordinal)
        );
#endif

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in _silos)
        {
            await silo.DisposeAsync();
            if (TestContext.Current.TestState?.Result == TestResult.Failed)
                TestContext.Current.AddAttachment($"{silo.Name}.log", silo.Log);
        }

        if (_database is not null)
            await _database.DisposeAsync();
        _http.Dispose();
        _data.Dispose();
    }

    private async Task<List<string>> RunAsync(
        Func<Random, Task> disturb,
        string? release = null,
        params string[] settings
    )
    {
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        _database = GrainDbProcess.Start(_data.Path, "--data", _data["db"], "--nodes", "1", "--http", url);
        await _database.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, Token);
        foreach (var name in new[] { "a", "b", "c" })
        {
            _silos.Add(
                new(
                    name,
                    [
                        "Provider=graindb",
                        $"Connection={url}",
                        "Subscribers=true",
                        $"LosesAnswers={release is null && name != "a"}",
                        .. settings,
                    ]
                )
            );
            await _silos[^1].StartAsync(release);
            await _silos[^1].ReadyAsync();
        }

        var random = new Random(Effort.FirstSeed);
        await UntilAsync(() => PostAsync(0, $"subscribers/broken/join?stream=0&seed={Subscriber.Broken}&busy=0"));
        for (var stream = 0; stream < Streams; stream++)
            await JoinAsync(random.Next(), stream);

        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Token);
        await Task.WhenAll([
            .. Enumerable.Range(0, Streams).Select(stream => PublishAsync(stream, enough.Token)),
            ComeAndGoAsync(new(random.Next()), enough.Token),
            DisturbAsync(),
        ]);
        for (var stream = 0; stream < Streams && release is null; stream++)
            _subscribers[$"{stream}"] = new(stream, After: 0, Leaves: false) { Path = "auditors" };
        return await CheckAsync();

        async Task DisturbAsync()
        {
            try
            {
                await disturb(new(random.Next()));
            }
            finally
            {
                await enough.CancelAsync();
            }
        }
    }

    private async Task PublishAsync(int stream, CancellationToken enough)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!enough.IsCancellationRequested && await pace.WaitForNextTickAsync(Token))
            await PublishOneAsync(stream);
    }

    private async Task<bool> PublishOneAsync(int stream)
    {
        var number = Interlocked.Increment(ref _numbers);
        if (!await PostAsync((int)(number % 3), $"numbers/{stream}/{number}"))
            return false;
        _committed.Enqueue((stream, number));
        return true;
    }

    private async Task ComeAndGoAsync(Random random, CancellationToken enough)
    {
        var calls = new List<Task>();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(700));
        while (!enough.IsCancellationRequested && await pace.WaitForNextTickAsync(Token))
        {
            var (seed, stream, place) = (random.Next(), random.Next(Streams), random.Next(2 * MostSubscribers));
            var staying = _subscribers.Where(each => !each.Value.Leaves).OrderBy(each => each.Value.After).ToList();
            if (place < staying.Count || staying.Count >= MostSubscribers)
            {
                var (name, joined) = staying[place % staying.Count];
                _subscribers[name] = joined with { Leaves = true };
                calls.Add(PostAsync(seed % 3, $"subscribers/{name}/leave"));
            }
            else
                calls.Add(JoinAsync(seed, stream));
        }

        await Task.WhenAll(calls);
    }

    /// <summary>A subscriber whose call fails may be subscribed all the same, and nothing is expected of it.</summary>
    private async Task JoinAsync(int seed, int stream)
    {
        if (
            await PostAsync(seed % 3, $"subscribers/{seed}/join?stream={stream}&seed={seed}&busy={seed / 3 % 3 * 2000}")
        )
            _subscribers[$"{seed}"] = new(stream, Volatile.Read(ref _numbers), Leaves: false);
    }

    private async Task KillAsync(Random random, TimeSpan duration)
    {
        const int Kinds = 4;
        var clock = Stopwatch.StartNew();
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(20));
        for (var turn = 0; await pace.WaitForNextTickAsync(Token) && (turn < Kinds || clock.Elapsed < duration); turn++)
        {
            var (place, fault) = (
                turn % Kinds == 3 ? _silos.FindIndex(each => each.Name == Auditor.Home) : random.Next(3),
                turn % Kinds
            );
            var (silo, other) = (_silos[place], (place + 1) % 3);
            output.WriteLine($"{DateTime.Now:T}: fault {fault} of {silo.Name}, after {_committed.Count} events");
            Action[] faults = [silo.Process.Kill, silo.Process.Kill, silo.Process.Pause, silo.Process.Terminate];
            faults[fault]();
            if (fault > 0)
                await UntilAsync(async () => (await GetAsync<string[]>(other, "silos")).Length < 3);
            if (fault == 2)
                silo.Process.Resume(); // its agents run on until it learns of its death
            await silo.Process.ExitAsync(Token);
            await silo.StartAsync();
            await silo.ReadyAsync();
        }
    }

    private Task JoinsAsync(int count) => UntilAsync(() => Task.FromResult(_subscribers.Count >= Streams + count));

    private async Task UpgradeAsync()
    {
        foreach (var silo in _silos)
        {
            var enough = _committed.Count + 150;
            await UntilAsync(() => Task.FromResult(_committed.Count >= enough));
            silo.Process.Terminate();
            await silo.Process.ExitAsync(Token);
            await silo.StartAsync();
            await silo.ReadyAsync();
        }
    }

    private async Task<List<string>> CheckAsync()
    {
        for (var stream = 0; stream < Streams; stream++)
            await UntilAsync(() => PublishOneAsync(stream));
        var committed = _committed.ToLookup(each => each.Stream, each => each.Number);
        var (faults, expectedInAll, skipped) = (new List<string>(), 0, new Dictionary<string, List<long>>());
        foreach (var (name, (stream, after, leaves)) in _subscribers)
        {
            List<long> heard = [];
            var last = committed[stream].Last();
            await UntilAsync(async () =>
            {
                heard = await GetAsync<List<long>>(0, $"{_subscribers[name].Path}/{name}");
                if (leaves || heard.Exists(each => each >= last))
                    return true;
                skipped = await GetAsync<Dictionary<string, List<long>>>(0, "skipped");
                await PublishOneAsync(stream); // the last one may be lost
                return skipped.GetValueOrDefault(name, []).Exists(each => each >= last);
            });
            heard = await GetAsync<List<long>>(0, $"{_subscribers[name].Path}/{name}");
            skipped = await GetAsync<Dictionary<string, List<long>>>(0, "skipped");

            // One that has left need not get what came after its last event.
            var expected = committed[stream]
                .Where(each => each > after)
                .Except(skipped.GetValueOrDefault(name, []))
                .ToList();
            var until = leaves ? heard.Intersect(expected).DefaultIfEmpty().Max() : last;
            expected.RemoveAll(each => each > until);
            expectedInAll += expected.Count;
            if (expected.Except(heard).ToList() is { Count: > 0 } lost)
                faults.Add($"{name} has lost {string.Join(' ', lost)} of stream {stream}");
            else if (!heard.Intersect(expected).SequenceEqual(expected))
                faults.Add($"{name} got stream {stream} in the order {string.Join(' ', heard)}");
        }

        output.WriteLine(
            $"seed {Effort.FirstSeed}: {_committed.Count} events, {_subscribers.Count} subscribers, {expectedInAll} "
                + $"deliveries, {skipped.Sum(each => each.Value.Count)} skipped\n{string.Join('\n', faults)}"
        );
        Assert.True(expectedInAll > 100 && skipped.ContainsKey("broken"));
        return faults;
    }

    private async Task<bool> PostAsync(int silo, string path)
    {
        try
        {
            using var answer = await _http.PostAsync($"{_silos[silo].Url}/{path}", null, Token);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception exception) when (NoAnswer.Is(exception, Token))
        {
            return false;
        }
    }

    private async Task<T> GetAsync<T>(int silo, string path)
        where T : class
    {
        T? found = null;
        await UntilAsync(async () =>
        {
            try
            {
                return (found = await _http.GetFromJsonAsync<T>($"{_silos[silo].Url}/{path}", Token)) is not null;
            }
            catch (Exception exception) when (NoAnswer.Is(exception, Token))
            {
                return false;
            }
        });
        return found!;
    }

    private static async Task UntilAsync(Func<Task<bool>> isDone)
    {
        var clock = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!await isDone() && await timer.WaitForNextTickAsync(Token))
            Assert.True(clock.Elapsed < Hanging.Limit, "waited in vain");
    }

    /// <param name="Stream">Its stream.</param>
    /// <param name="After">Events with higher numbers were published after it had subscribed.</param>
    /// <param name="Leaves">It was told to unsubscribe.</param>
    private sealed record Joined(int Stream, long After, bool Leaves)
    {
        public string Path { get; init; } = "subscribers";
    }
}
