using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership.Files;
using GrainDb.Membership.Trust;

namespace GrainDb.Membership.Wire;

/// <summary>
/// Calls the cluster ports of other nodes. A call without an answer closes its connection, and a connection that does
/// not come about at once is tried anew. So no call waits for TCP's growing pauses after a cut.
/// </summary>
internal sealed class ClusterClient : IDisposable
{
    /// <summary>The problem of a call that the other node refuses for good.</summary>
    public const string ShutOut = "it refuses this node, which was removed from the cluster";

    private const int MaxAnswerBytes = 8 << 20;
    private const int MaxHeadBytes = 1024;

    private readonly HttpClient _http;

    private ClusterClient(
        SslClientAuthenticationOptions tls,
        Func<DnsEndPoint, CancellationToken, ValueTask<Stream>> connect
    ) =>
        _http = new HttpClient(
            new SocketsHttpHandler
            {
                SslOptions = tls,
                UseProxy = false,
                AllowAutoRedirect = false,
                ActivityHeadersPropagator = null,
                ConnectCallback = (context, cancellationToken) => connect(context.DnsEndPoint, cancellationToken),
                ConnectTimeout = TimeSpan.FromSeconds(10),
                PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30), // before the other side closes it
            }
        )
        {
            MaxResponseContentBufferSize = MaxAnswerBytes,
        };

    /// <summary>A client that talks only to nodes of one cluster.</summary>
    /// <param name="trust">The cluster.</param>
    /// <param name="own">This node's present certificate; null for a newcomer.</param>
    public static ClusterClient Of(ClusterTrust trust, Func<NodeCertificate>? own) =>
        new(TlsOf(trust, own), NodeConnections.ConnectAsync);

    /// <summary>
    /// The client of a member, which also reaches a node whose host name still stands for its former address. The
    /// handler takes a connection that has TLS already as it is.
    /// </summary>
    public static ClusterClient Of(ClusterTrust trust, Func<NodeCertificate> own, AddressBook addresses) =>
        new(TlsOf(trust, own), async (endpoint, cancellationToken) =>
            addresses.BoundAt($"{endpoint.Host}:{endpoint.Port}") is [_, ..] nodes
                ? await NodeConnections.OpenAsync(endpoint, nodes, () => TlsOf(trust, own), cancellationToken)
                : await NodeConnections.ConnectAsync(endpoint, cancellationToken)
        );

    /// <summary>Opens a connection to a node, and upgrades it to a link. The result is the bare TLS stream.</summary>
    /// <exception cref="IOException">
    /// The connection does not come about, another node answers, or the node takes no links now.
    /// </exception>
    public static async Task<Stream> OpenLinkAsync(
        ClusterTrust trust,
        Func<NodeCertificate>? own,
        NodeAddress to,
        CancellationToken cancellationToken
    )
    {
        var url = new Uri($"https://{to.Address}");
        SslStream? stream = null;
        try
        {
            stream = await NodeConnections.OpenAsync(
                new DnsEndPoint(url.IdnHost, url.Port),
                [to],
                () => TlsOf(trust, own),
                cancellationToken
            );
            await stream.WriteAsync(
                Encoding.ASCII.GetBytes(
                    $"GET {Calls.LinkPath} HTTP/1.1\r\nHost: graindb\r\nConnection: Upgrade\r\n"
                        + $"Upgrade: {Calls.LinkProtocol}\r\n\r\n"
                ),
                cancellationToken
            );
            if (
                await ReadStatusLineAsync(stream, cancellationToken) is var status
                && !status.StartsWith("HTTP/1.1 101 ", StringComparison.Ordinal)
            )
                throw new IOException($"node {to.Node} at {to.Address} takes no link: {status}");
            var link = stream;
            stream = null;
            return link;
        }
        catch (Exception exception) when (exception is SocketException or TimeoutException or AuthenticationException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new IOException($"node {to.Node} at {to.Address}: {exception.WithCauses()}", exception);
        }
        finally
        {
            if (stream is not null)
                await stream.DisposeAsync();
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // leaves the socket's thread
        }
    }

    /// <summary>
    /// A client that believes any server. It may only ask for the authority, which the caller checks by its
    /// fingerprint.
    /// </summary>
    public static ClusterClient Unchecked() =>
        new(
            new SslClientAuthenticationOptions
            {
                RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
                CertificateChainPolicy = new()
                {
                    DisableCertificateDownloads = true,
                    RevocationMode = X509RevocationMode.NoCheck,
                },
            },
            NodeConnections.ConnectAsync
        );

    /// <summary>Never throws, and continues on the thread pool.</summary>
    /// <returns>The answer; or null and why there is none. The request may then have been carried out.</returns>
    public async Task<(TAnswer? Answer, string Problem)> TryAsync<TRequest, TAnswer>(
        string address,
        Call<TRequest, TAnswer> call,
        TRequest request,
        CancellationToken cancellationToken
    )
        where TAnswer : class
    {
        var (answer, problem, _) = await ProbeAsync(address, call, request, cancellationToken);
        return (answer, problem);
    }

    /// <summary>As <see cref="TryAsync"/>, and also tells whether anything took the connection and replied.</summary>
    public async Task<(TAnswer? Answer, string Problem, bool HasReplied)> ProbeAsync<TRequest, TAnswer>(
        string address,
        Call<TRequest, TAnswer> call,
        TRequest request,
        CancellationToken cancellationToken
    )
        where TAnswer : class
    {
        var asking = AskAsync(address, call, request, cancellationToken);
        await ((Task)asking).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
        // Callers wait for disks, which a socket's thread must not.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (!asking.IsCompletedSuccessfully)
            return (
                null,
                asking.Exception?.WithCauses() ?? "no response in time",
                asking.Exception?.InnerException
                    is JsonException
                        or HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
            );
        var (answer, problem) = await asking;
        return (answer, problem, true);
    }

    public void Dispose() => _http.Dispose();

    private async Task<(TAnswer?, string)> AskAsync<TRequest, TAnswer>(
        string address,
        Call<TRequest, TAnswer> call,
        TRequest request,
        CancellationToken cancellationToken
    )
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(TimeSpan.FromSeconds(call.Seconds));
        using var content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(request, call.Request));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        using var response = await _http.PostAsync(new Uri($"https://{address}{call.Path}"), content, timeout.Token);
        return response.StatusCode switch
        {
            HttpStatusCode.OK => (
                JsonSerializer.Deserialize(await response.Content.ReadAsByteArrayAsync(timeout.Token), call.Answer),
                ""
            ),
            HttpStatusCode.ServiceUnavailable => (default, "it knows no leader of the membership group"),
            HttpStatusCode.Gone => (default, ShutOut),
            var status => (default, $"it responds with status {(int)status}"),
        };
    }

    private static SslClientAuthenticationOptions TlsOf(ClusterTrust trust, Func<NodeCertificate>? own)
    {
        var tls = new SslClientAuthenticationOptions
        {
            RemoteCertificateValidationCallback = (_, _, _, errors) => ClusterTrust.Accepts(errors),
        };
        if (own is not null)
            tls.LocalCertificateSelectionCallback = (_, _, _, _, _) => own().Certificate;
        trust.Apply(tls);
        return tls;
    }

    /// <summary>
    /// Reads the head of an answer byte by byte, because the first bytes of the link may follow it at once.
    /// </summary>
    private static async Task<string> ReadStatusLineAsync(Stream stream, CancellationToken cancellationToken)
    {
        var head = new byte[MaxHeadBytes];
        for (var length = 1; length <= head.Length; length++)
        {
            await stream.ReadExactlyAsync(head.AsMemory(length - 1, 1), cancellationToken);
            if (head.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
                return Encoding.ASCII.GetString(head, 0, Array.IndexOf(head, (byte)'\r'));
        }

        throw new IOException($"the head of the response has more than {MaxHeadBytes} bytes");
    }
}
