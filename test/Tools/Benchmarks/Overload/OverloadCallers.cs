using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using GrainDb.Benchmarks.Client;
using GrainDb.Client;

namespace GrainDb.Benchmarks.Overload;

/// <summary>
/// Puts and indexed queries, through the .NET client and over plain HTTP. A query reads the 1 000 orders of a customer
/// and returns the last 20. If it read only those, one core could not even send twice as many as the nodes answer.
/// </summary>
internal sealed class OverloadCallers : IDisposable
{
    private const string Http2Mark = "h2:";
    private const int Orders = 10_000;
    private const int Customers = 10;
    private const int OrdersOfQuery = 20;
    private const int FirstMatch = Orders - (OrdersOfQuery * Customers);

    private readonly GrainDbClient _client;
    private readonly Keyspace<Order> _orders;
    private readonly Keyspace<Order> _drafts;
    private readonly HttpClient _http;
    private readonly HttpClient _http2;
    private readonly byte[] _draft = JsonSerializer.SerializeToUtf8Bytes(Order.Of(0));

    /// <param name="endpoints">Of the client, separated by commas.</param>
    /// <param name="directory">Has the files of <c>graindb init</c>.</param>
    public OverloadCallers(string endpoints, string directory)
    {
        var key = File.ReadAllText($"{directory}/admin.key").Trim();
        _client = new($"{endpoints};Key={key};CA={directory}/ca.pem");
        _orders = _client.Keyspace<Order>("orders");
        _drafts = _client.Keyspace<Order>("drafts");
        _http = NewHttpClient(HttpVersion.Version11, key, directory);
        _http2 = NewHttpClient(HttpVersion.Version20, key, directory);
    }

    public async Task FillAsync()
    {
        await Parallel.ForAsync(0, Orders, new ParallelOptions { MaxDegreeOfParallelism = 64 }, (number, token) =>
            new(
                _orders.PutAsync(
                    Order.KeyOf(number),
                    Order.Of(number) with
                    {
                        Customer = CustomerOf(number),
                    },
                    cancellationToken: token
                )
            )
        );
        await _orders.CreateIndexAsync("by-customer", prefix: default, [order => order.Customer]);
    }

    /// <param name="work"><c>put</c> or <c>query</c>.</param>
    /// <param name="target">
    /// <c>client</c>, or the URLs among which plain HTTP chooses at random. With <c>h2:</c> before them it uses HTTP/2,
    /// over one connection to each.
    /// </param>
    /// <returns>A call, which returns null, or the code and the outcome of its failure.</returns>
    public Func<Task<string?>> Of(string work, string target)
    {
        if (target == "client")
            return () => CallAsync(work);
        var isHttp2 = target.StartsWith(Http2Mark, StringComparison.Ordinal);
        var http = isHttp2 ? _http2 : _http;
        var urls = target[(isHttp2 ? Http2Mark.Length : 0)..].Split(',');
        return () => SendAsync(http, work, urls[Random.Shared.Next(urls.Length)]);
    }

    public void Dispose()
    {
        _client.Dispose();
        _http.Dispose();
        _http2.Dispose();
    }

    private static HttpClient NewHttpClient(Version version, string key, string directory)
    {
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPemFile($"{directory}/ca.pem");
        // A node takes no more connections, and without a limit this process would run out of file descriptors.
        var http = new HttpClient(
            new SocketsHttpHandler { MaxConnectionsPerServer = 4096, SslOptions = { CertificateChainPolicy = trust } }
        )
        {
            Timeout = TimeSpan.FromSeconds(10),
            DefaultRequestVersion = version,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        http.DefaultRequestHeaders.Authorization = new("Bearer", key);

        // Programs call a name, which the handshake then carries.
        http.DefaultRequestHeaders.Host = "localhost";
        return http;
    }

    private static string CustomerOf(int number) => Order.CustomerOf(number % Customers);

    private static string QueryOf(int number) =>
        $$"""
            {"limit":{{OrdersOfQuery}},"where":{"and":[
            {"path":"$.customer","eq":"{{CustomerOf(number)}}"},{"path":"$.number","gte":{{FirstMatch}} }]} }
            """;

    private async Task<string?> CallAsync(string work)
    {
        var number = Random.Shared.Next(Orders);
        var call = work == "put" ? _drafts.PutAsync(Order.KeyOf(number), Order.Of(number)) : QueryAsync(number);
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.Exception?.InnerException switch
        {
            null => null,
            GrainDbException failure =>
                $"{failure.Code}/{JsonNamingPolicy.CamelCase.ConvertName($"{failure.Outcome}")}",
            var other => other.GetType().Name,
        };
    }

    private async Task QueryAsync(int number)
    {
        var customer = CustomerOf(number);
        var page = await _orders
            .Query()
            .Where(order => order.Customer == customer && order.Number >= FirstMatch)
            .PageAsync(OrdersOfQuery);
        if (page.Items.Count != OrdersOfQuery)
            throw new InvalidDataException();
    }

    /// <summary>As a program without a client library: it neither bounds its calls nor repeats them.</summary>
    private async Task<string?> SendAsync(HttpClient http, string work, string url)
    {
        var number = Random.Shared.Next(Orders);
        try
        {
            using HttpContent body =
                work == "put"
                    ? new ByteArrayContent(_draft)
                    : new StringContent(QueryOf(number), Encoding.UTF8, "application/json");
            using var response = await (
                work == "put"
                    ? http.PutAsync(new Uri($"{url}/v1/kv/drafts/{Order.KeyOf(number)}"), body)
                    : http.PostAsync(new Uri($"{url}/v1/query/orders"), body)
            );
            if (response.IsSuccessStatusCode && work == "put")
                return null;
            using var answer = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync());
            if (!response.IsSuccessStatusCode)
                return $"{answer.RootElement.GetProperty("code")}/{answer.RootElement.GetProperty("outcome")}";
            return answer.RootElement.GetProperty("items").GetArrayLength() == OrdersOfQuery ? null : "short_page";
        }
        catch (HttpRequestException failure)
        {
            return $"{failure.HttpRequestError}";
        }
        catch (OperationCanceledException)
        {
            return "timeout";
        }
    }
}
