using GrainDb.Benchmarks.Client;
using GrainDb.Client;

namespace GrainDb.Benchmarks.Grown;

/// <summary>
/// The application beside the chores: 75 % gets, 20 % puts, and 5 % queries of 20 rows by the index. It is a process of
/// its own, so that a chore's client cannot stall it. It runs beside all chores, so that its code stays compiled.
/// </summary>
internal sealed class GrownApplication(string side, string connection, GrownOrders orders) : IDisposable
{
    private static readonly string[] Kinds = ["get", "put", "query"];

    private readonly IBank _bank = side == "postgres" ? new PostgresBank(connection) : new GrainDbBank(connection);
    private readonly Dictionary<string, double> _quietP99 = new(StringComparer.Ordinal);

    /// <summary>
    /// Each round has four lines of input: the calls a second; one when the chore has ended; one when the index has
    /// caught up; and the chore's name, which stops the calls. The report ends with an empty line.
    /// </summary>
    public async Task RunAsync(TextReader input, TextWriter output)
    {
        while (await input.ReadLineAsync() is { } rate)
        {
            var schedule = new ScheduledCalls(int.Parse(rate), Choose);
            await input.ReadLineAsync();
            var ended = schedule.Now;
            await input.ReadLineAsync();
            var caughtUp = schedule.Now;
            var isQuiet = await input.ReadLineAsync() == "quiet";
            var calls = await schedule.StopAsync();
            foreach (var kind in Kinds)
            {
                var ofKind = calls.FindAll(call => call.Kind == kind);
                await output.WriteLineAsync(Times(kind, ofKind, caughtUp, isQuiet) + Failures(ofKind, ended));
            }

            await output.WriteLineAsync();
        }
    }

    public void Dispose() => _bank.Dispose();

    private static string Failures(List<ScheduledCalls.Call> calls, TimeSpan ended)
    {
        var failed = calls.FindAll(call => call.Failure is not null);
        var text = $"  failed {failed.Count} of {calls.Count}";
        if (failed.Count == 0)
            return text;
        var codes = failed.CountBy(call => call.Failure!, StringComparer.Ordinal);
        var last = (failed[^1].Due - ended).TotalSeconds;
        return $"{text}: {string.Join(", ", codes.Select(code => $"{code.Value} {code.Key}"))}; "
            + $"the last was due {Math.Abs(last):0.0} s {(last < 0 ? "before" : "after")} the chore's end";
    }

    /// <summary>Leaves out the calls after the index has caught up, which would dilute a short chore.</summary>
    private string Times(string kind, List<ScheduledCalls.Call> calls, TimeSpan caughtUp, bool isQuiet)
    {
        var times = calls
            .Where((call, index) => index == 0 || call.Due <= caughtUp)
            .Select(call => call.Took!.Value.TotalMilliseconds)
            .Order()
            .ToList();
        var p99 = times[(int)(times.Count * 0.99)];
        if (isQuiet)
            _quietP99[kind] = p99;
        return $"  {kind, -5}  p50 {times[times.Count / 2], 7:0.00}  p99 {p99, 7:0.0}  max {times[^1], 7:0.0} ms  "
            + $"p99/quiet {p99 / _quietP99.GetValueOrDefault(kind, p99), 6:0.0}";
    }

    private (string Kind, Func<Task> Work) Choose(int number) =>
        (number % 20) switch
        {
            0 => ("query", QueryAsync),
            3 or 8 or 13 or 18 => ("put", () => _bank.PutAsync(GrownOrders.Table, orders.AnyMoved())),
            _ => ("get", GetAsync),
        };

    private async Task GetAsync()
    {
        var number = orders.AnyOfApplication();
        if ((await _bank.GetAsync(GrownOrders.Table, number)).Number != number)
            throw new InvalidDataException();
    }

    private async Task QueryAsync()
    {
        var customer = orders.CustomerOf(orders.AnyThatStays());
        var found = _bank is GrainDbBank graindb
            ? await QueryAsync(graindb.Any, customer)
            : await _bank.QueryAsync(GrownOrders.Table, customer, GrownOrders.OfCustomer);
        if (found.Count(order => order.Customer == customer) != GrownOrders.OfCustomer)
            throw new InvalidDataException();
    }

    /// <summary>Unlike the bank's query, this accepts a scan in place of the index, as applications do.</summary>
    private static async Task<IReadOnlyList<Order>> QueryAsync(GrainDbClient client, string customer)
    {
        var query = client.Keyspace<Order>(GrownOrders.Table).Query().Where(order => order.Customer == customer);
        var found = new List<Order>();
        string? cursor = null;
        do
        {
            var page = await query.PageAsync(GrownOrders.OfCustomer - found.Count, cursor);
            found.AddRange(page.Items.Select(entry => entry.Value));
            cursor = page.Cursor;
        } while (cursor is not null && found.Count < GrownOrders.OfCustomer);
        return found;
    }
}
