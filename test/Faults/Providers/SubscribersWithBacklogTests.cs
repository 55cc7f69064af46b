using System.Globalization;
using System.Net;
using GrainDb.Client;
using GrainDb.OrleansApp;

namespace GrainDb.Faults.Providers;

/// <summary>
/// One silo is replaced again and again while the class of one subscriber is away, so that all rows wait. A journal
/// has every delivery, also a repeated one.
/// </summary>
public sealed class SubscribersWithBacklogTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Streams = 50;
    private const int EventsOfEach = 2000;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly TemporaryDirectory _data = new();
    private readonly HttpClient _http = new() { Timeout = Hanging.Limit };
    private readonly string _url = $"http://127.0.0.1:{TestPorts.Take()}";
    private GrainDbProcess? _database;
    private AppSilo _silo = null!;

    /// <summary>Each stream has the numbers from 1 to this.</summary>
    private int _published;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task With_100_000_waiting_events_a_restart_repeats_none_and_a_kill_only_those_of_the_last_minute()
    {
        await BeginAsync();
        await PublishAsync(EventsOfEach);
        for (var restart = 0; restart < 3; restart++)
        {
            // The stop comes while these are being delivered.
            await PublishAsync(20);
            await RestartAsync();
            await PublishAsync(1);
            Assert.Equal(Streams * _published, (await AllArriveAsync(nameof(Recorder))).Count);
        }

        // Only events that this process has delivered more than a minute ago can show a fault.
        var began = DateTimeOffset.UtcNow;
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (DateTimeOffset.UtcNow - began < 1.2 * Minute && await pace.WaitForNextTickAsync(Token))
            await PublishAsync(1);
        _silo.Process.Kill();
        var killed = DateTimeOffset.UtcNow;
        await StartAsync();
        await PublishAsync(1);

        var repeated = (await AllArriveAsync(nameof(Recorder)))
            .GroupBy(line => (line.Stream, line.Number))
            .Where(same => same.Count() > 1)
            .Select(same => killed - same.First().Time)
            .ToList();
        output.WriteLine(
            $"the kill has repeated {repeated.Count} events, the oldest of {repeated.DefaultIfEmpty().Max()}"
        );
        Assert.DoesNotContain(repeated, age => age > Minute);

        Assert.InRange(await CountAsync("counts/"), Streams * _published, long.MaxValue);
        await RestartAsync(absentee: true);
        Assert.Equal(Streams * _published, (await AllArriveAsync(nameof(Absentee))).Count);
    }

    [LongFact]
    public async Task A_queue_goes_to_a_silo_of_the_last_release_and_back()
    {
        var release = Environment.GetEnvironmentVariable("GRAINDB_FAULTS_RELEASE_APP");
        Assert.SkipWhen(
            string.IsNullOrEmpty(release),
            "only if GRAINDB_FAULTS_RELEASE_APP names a release's OrleansApp"
        );
        await BeginAsync();
        await AuditAsync(1, 30);
        await RestartAsync(release: release);
        Assert.Equal(1, await CountAsync("numbers/progress/"));

        // That silo reads the progress, gives the rows other keys, and stores the progress again.
        await AuditAsync(31, 40);
        await UntilAsync(async () => await CountAsync("numbers/", part: "/parked/") >= 31);
        Assert.DoesNotContain("[9710]", _silo.Log, StringComparison.Ordinal);
        await RestartAsync();
        await AuditAsync(41, 41);
        await RestartAsync(absentee: true);

        await UntilAsync(async () => await CountAsync("numbers/progress/") == 0);

        Assert.Equal(Enumerable.Range(1, 41), Read(nameof(Auditor)).Select(line => line.Number));
        Assert.Equal(Enumerable.Range(1, 41), Read(nameof(Absentee)).Select(line => line.Number));
    }

    public async ValueTask DisposeAsync()
    {
        if (_silo is not null)
        {
            await _silo.DisposeAsync();
            if (TestContext.Current.TestState?.Result == TestResult.Failed)
                TestContext.Current.AddAttachment("silo.log", _silo.Log);
        }

        if (_database is not null)
            await _database.DisposeAsync();
        _http.Dispose();
        _data.Dispose();
    }

    private static async Task UntilAsync(Func<Task<bool>> isDone)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(Hanging.Limit);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!await isDone())
            await timer.WaitForNextTickAsync(limit.Token);
    }

    /// <summary>The first silo has the class of the absentee, which counts as a subscriber from then on.</summary>
    private async Task BeginAsync()
    {
        _database = GrainDbProcess.Start(_data.Path, "--data", _data["db"], "--nodes", "1", "--http", _url);
        await _database.AnswersAsync($"{_url}/health/ready", HttpStatusCode.OK, Token);
        _silo = new(
            Auditor.Home,
            "Provider=graindb",
            $"Connection={_url}",
            "Subscribers=true",
            $"Journal={_data["journal"]}"
        );
        await StartAsync(absentee: true);
        await RestartAsync();
    }

    private async Task StartAsync(bool absentee = false, string? release = null)
    {
        await _silo.StartAsync(release, $"Absentee={absentee}");
        await _silo.ReadyAsync();
        output.WriteLine($"{DateTime.Now:T}: started, after {Streams * _published} events");
    }

    private async Task RestartAsync(bool absentee = false, string? release = null)
    {
        _silo.Process.Terminate();
        await _silo.Process.EndsWellAsync(Token);
        await StartAsync(absentee, release);
    }

    private async Task PublishAsync(int count)
    {
        await PostAsync($"backlog?streams={Streams}&first={_published + 1}&count={count}");
        _published += count;
    }

    /// <summary>Publishes to the one stream of the auditor, which both releases have, and waits for it.</summary>
    private async Task AuditAsync(int first, int last)
    {
        for (var number = first; number <= last; number++)
            await PostAsync($"numbers/0/{number}");
        await UntilAsync(async () =>
            (await _http.GetFromJsonAsync<List<int>>($"{_silo.Url}/auditors/0", Token))!.SequenceEqual(
                Enumerable.Range(1, last)
            )
        );
    }

    private async Task PostAsync(string path)
    {
        using var answer = await _http.PostAsync($"{_silo.Url}/{path}", null, Token);
        answer.EnsureSuccessStatusCode();
    }

    private async Task<long> CountAsync(string prefix, string? part = null)
    {
        using var client = new GrainDbClient(_url);
        var (rows, range) = (client.Keyspace("orleans-streams"), KeyRange.Prefix($"default/{prefix}"));
        return part is null
            ? await rows.CountAsync(range, Token)
            : await rows.ScanAsync(range)
                .CountAsync(row => row.Key.ToString().Contains(part, StringComparison.Ordinal), Token);
    }

    /// <summary>
    /// Waits for the last event of each stream, and checks that all before it came first, and in order.
    /// </summary>
    private async Task<List<Line>> AllArriveAsync(string subscriber)
    {
        List<Line> lines = [];
        await UntilAsync(() =>
            Task.FromResult(
                (lines = Read(subscriber))
                    .Where(line => line.Number == _published)
                    .DistinctBy(line => line.Stream)
                    .Count() == Streams
            )
        );
        Assert.All(lines.GroupBy(line => line.Stream, line => line.Number), stream =>
            Assert.Equal(Enumerable.Range(1, _published), stream.Distinct())
        );
        return lines;
    }

    private List<Line> Read(string subscriber)
    {
        using var file = new StreamReader(
            File.Open(_data["journal"], FileMode.Open, FileAccess.Read, FileShare.ReadWrite)
        );
        return
        [
            .. file.ReadToEnd()
                .Split('\n')
                .SkipLast(1)
                .Select(line => line.Split(' '))
                .Where(words => words[0] == subscriber)
                .Select(words => new Line(
                    words[1],
                    int.Parse(words[2], CultureInfo.InvariantCulture),
                    DateTimeOffset.FromUnixTimeMilliseconds(long.Parse(words[3], CultureInfo.InvariantCulture))
                )),
        ];
    }

    private sealed record Line(string Stream, int Number, DateTimeOffset Time);
}
