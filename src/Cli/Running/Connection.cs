using System.Text.Json;
using GrainDb.Client;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Running;

/// <summary>
/// The database: the client, and plain JSON for routes that the client does not have. Both share one transport, so they
/// fail over and repeat requests alike, and throw <see cref="GrainDbException"/>.
/// </summary>
internal sealed class Connection : IDisposable
{
    public const string JsonType = "application/json";

    private readonly Transport _transport;

    public Connection(GrainDbClientOptions options)
    {
        var handler = Connections.ToNodes(options);
        ServerTrust.Configure(handler, options.CaFile, $"--ca or {CommonOptions.CaVariable}");
        _transport = new Transport(options, handler, TimeProvider.System);
        Client = new GrainDbClient(_transport);
    }

    public GrainDbClient Client { get; }

    /// <summary>Time limit of a request with all its attempts.</summary>
    public TimeSpan Timeout => _transport.Timeout;

    public Task<JsonElement> GetAsync(string path, CancellationToken cancellationToken) =>
        ReadAsync(Call.Harmless(HttpMethod.Get, path), cancellationToken);

    /// <summary>
    /// Sends a change, with a body as JSON unless that is null. After a lost answer it is sent again with the same
    /// <c>Idempotency-Key</c>.
    /// </summary>
    public Task<JsonElement> ChangeAsync(
        HttpMethod method,
        string path,
        object? body,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            body is null
                ? Call.Write(method, path)
                : Call.Write(
                    method,
                    path,
                    body: JsonSerializer.SerializeToUtf8Bytes(body, JsonSerializerOptions.Web),
                    mediaType: JsonType
                ),
            cancellationToken
        );

    /// <returns>The body of the answer; an undefined element if it has none.</returns>
    public async Task<JsonElement> ReadAsync(Call call, CancellationToken cancellationToken)
    {
        var body = (await SendAsync(call, cancellationToken)).Require().Body;
        return body.IsEmpty ? default : JsonElement.Parse(body.Span);
    }

    /// <returns>The answer, which can be a refusal.</returns>
    public Task<Answer> SendAsync(Call call, CancellationToken cancellationToken) =>
        _transport.SendAsync(call, cancellationToken);

    public async Task<bool> IsEventualAsync(string keyspace, CancellationToken cancellationToken) =>
        (await GetAsync($"/v1/keyspaces/{UrlPath.Segment(keyspace)}", cancellationToken)).Text("family") == "eventual";

    public void Dispose()
    {
        Client.Dispose();
        _transport.Dispose();
    }
}
