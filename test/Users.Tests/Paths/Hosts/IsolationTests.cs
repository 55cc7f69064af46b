using System.Net;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Hosts;

/// <summary>An interactive transaction that names no level is serializable on every path.</summary>
[Collection(nameof(Databases))]
public sealed class IsolationTests(Databases databases)
{
    private readonly string _room = $"{Guid.NewGuid():N}/";

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, Isolation.Default, 1)]
    [InlineData(true, Isolation.Default, 1)]
    [InlineData(false, Isolation.Snapshot, 2)]
    [InlineData(true, Isolation.Snapshot, 2)]
    public async Task Two_guests_get_one_room_only_with_snapshot_isolation(bool inSilo, Isolation level, int expected)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        var bookings = db.Keyspace<string>("default");
        var (bothHaveLooked, looks) = (new TaskCompletionSource(), 0);

        await Task.WhenAll(BookAsync("ada"), BookAsync("bob"));

        Assert.Equal(expected, await bookings.ScanAsync(KeyRange.Prefix(_room)).CountAsync(Ending));

        Task BookAsync(string guest) =>
            db.TransactAsync(
                async txn =>
                {
                    var isTaken = await txn.ScanAsync(bookings, KeyRange.Prefix(_room)).AnyAsync(Ending);
                    if (Interlocked.Increment(ref looks) == 2)
                        bothHaveLooked.SetResult();
                    await bothHaveLooked.Task.WaitAsync(Hanging.Limit, Ending);
                    if (!isTaken)
                        await txn.PutAsync(bookings, _room + guest, "two nights", null, Ending);
                },
                new() { Isolation = level, RetryFor = Hanging.Limit },
                Ending
            );
    }

    [Fact]
    public async Task Over_http_the_second_booking_is_a_conflict()
    {
        var http = databases.Node.Http;
        var (ada, bob) = (await LookAndBookAsync("ada"), await LookAndBookAsync("bob"));

        using var first = await http.PostAsync($"{ada}/commit", null, Ending);
        using var second = await http.PostAsync($"{bob}/commit", null, Ending);

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.Conflict), (first.StatusCode, second.StatusCode));

        async Task<Uri> LookAndBookAsync(string guest)
        {
            using var begun = await http.PostAsJsonAsync("/v1/txn", new { }, Ending);
            var txn = begun.EnsureSuccessStatusCode().Headers.Location!;
            await http.GetStringAsync($"{txn}/kv/default?prefix={_room}", Ending);
            using var put = await http.PutAsJsonAsync($"{txn}/kv/default/{_room}{guest}", "two nights", Ending);
            put.EnsureSuccessStatusCode();
            return txn;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_reader_of_a_busy_prefix_gets_advice_that_works(bool inSilo)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        var numbers = db.Keyspace<int>("default");

        var lost = await Assert.ThrowsAsync<GrainDbException>(() => ReportAsync(Isolation.Default));
        await ReportAsync(Isolation.Snapshot);

        Assert.Equal("txn_conflict", lost.Code);
        Assert.Contains("Isolation.Snapshot", lost.Message, StringComparison.Ordinal);
        Assert.Equal(1, (await numbers.GetAsync($"{_room}report", Ending))?.Value);

        Task ReportAsync(Isolation level) =>
            db.TransactAsync(
                async txn =>
                {
                    var count = await txn.ScanAsync(numbers, KeyRange.Prefix($"{_room}busy/")).CountAsync(Ending);
                    await Outside.RunAsync(() => numbers.PutAsync($"{_room}busy/{count}", 0, null, Ending));
                    await txn.PutAsync(numbers, $"{_room}report", count, null, Ending);
                },
                new() { Isolation = level, RetryFor = TimeSpan.Zero },
                Ending
            );
    }
}
