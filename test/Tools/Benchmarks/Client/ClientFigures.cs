using System.Diagnostics;
using GrainDb.Client;

namespace GrainDb.Benchmarks.Client;

/// <summary>
/// Compares one <see cref="GrainDbClient"/> with a bare <see cref="HttpClient"/> that sends the same requests to a
/// running server. They take turns in short rounds, so that whatever else the machine does slows both.
/// </summary>
internal static class ClientFigures
{
    private const int Tasks = 64;
    private const int WarmUpRounds = 30;
    private const int Rounds = 60;
    private const string MediaType = "application/octet-stream";

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(200);

    public static async Task RunAsync(string endpoint, TextWriter output)
    {
        using var db = new GrainDbClient(endpoint);
        using var http = new HttpClient(new SocketsHttpHandler { UseCookies = false, AllowAutoRedirect = false });
        var keyspace = db.Keyspace("default");
        var root = $"{endpoint.TrimEnd('/')}/v1/kv/default/";
        var value = new byte[100];

        output.WriteLine(
            $"{Tasks} tasks, values of {value.Length} bytes, {Rounds} rounds of {Round.TotalMilliseconds} ms each"
        );
        output.WriteLine(
            $"put: {await CompareAsync(key => keyspace.PutAsync(key, value), key => SendAsync(HttpMethod.Put, key))}"
        );
        output.WriteLine(
            $"get: {await CompareAsync(key => keyspace.GetAsync(key), key => SendAsync(HttpMethod.Get, key))}"
        );

        async Task SendAsync(HttpMethod method, string key)
        {
            using var request = new HttpRequestMessage(method, root + key);
            request.Headers.TryAddWithoutValidation("GrainDb-Timeout", "10000ms");
            if (method == HttpMethod.Put)
            {
                request.Headers.TryAddWithoutValidation("Idempotency-Key", Guid.NewGuid().ToString("N"));
                request.Headers.TryAddWithoutValidation("GrainDb-Idempotency-Lifetime", "15000ms");
                request.Content = new ByteArrayContent(value);
                request.Content.Headers.TryAddWithoutValidation("Content-Type", MediaType);
            }

            using var response = await http.SendAsync(request);
            await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync();
        }
    }

    private static async Task<string> CompareAsync(Func<string, Task> client, Func<string, Task> bare)
    {
        var rates = new List<(double Client, double Bare)>();
        for (var round = -WarmUpRounds; round < Rounds; round++)
        {
            var clientFirst = round % 2 == 0;
            var (first, second) = (
                await MeasureAsync(clientFirst ? client : bare),
                await MeasureAsync(clientFirst ? bare : client)
            );
            if (round >= 0)
                rates.Add(clientFirst ? (first, second) : (second, first));
        }

        var ratios = rates.Select(rate => rate.Client / rate.Bare).Order().ToList();
        return $"client {rates.Average(rate => rate.Client):0}/s, HttpClient {rates.Average(rate => rate.Bare):0}/s; "
            + $"median ratio {ratios[Rounds / 2]:P0}, "
            + $"quartiles {ratios[Rounds / 4]:P0} and {ratios[Rounds * 3 / 4]:P0}";
    }

    /// <returns>Requests a second.</returns>
    private static async Task<double> MeasureAsync(Func<string, Task> request)
    {
        var clock = Stopwatch.StartNew();
        var counts = await Task.WhenAll(
            Enumerable
                .Range(0, Tasks)
                .Select(async task =>
                {
                    var (key, count) = ($"client-figures-{task}", 0);
                    for (; count == 0 || clock.Elapsed < Round; count++)
                        await request(key);
                    return count;
                })
        );
        return counts.Sum() / clock.Elapsed.TotalSeconds;
    }
}
