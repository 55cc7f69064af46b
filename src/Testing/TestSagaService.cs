using System.Text.Json;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas.Http;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Testing;

/// <summary>
/// An HTTP service that the sagas of a <see cref="GrainDbCluster"/> can call. The test says where its calls go, and can
/// change that at any time. Until then the service cannot be reached.
/// </summary>
public sealed class TestSagaService
{
    /// <summary>No call goes there. The nodes show it in the reason of a failed attempt.</summary>
    private static readonly Uri Address = new("http://test.invalid/");

    private volatile Func<HttpRequestMessage, CancellationToken, Task<HttpResponseMessage>>? _send;

    /// <summary>Creates a service for <see cref="GrainDbClusterOptions.SagaServices"/>.</summary>
    /// <param name="name">The service's name in definitions.</param>
    public TestSagaService(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        Name = name;
    }

    /// <summary>The service's name in definitions.</summary>
    public string Name { get; }

    /// <summary>
    /// The service's actions, each with its compensation, or null if nothing undoes it. Fill it before the cluster
    /// starts.
    /// </summary>
    public IDictionary<string, string?> Actions { get; } = new Dictionary<string, string?>(StringComparer.Ordinal);

    internal HttpServiceOptions Options =>
        new(Name, Address, new Dictionary<string, string?>(Actions, StringComparer.Ordinal));

    /// <summary>From now on the nodes post the service's calls through a client.</summary>
    /// <param name="client">For example that of a <c>WebApplicationFactory</c>. You dispose it.</param>
    /// <param name="path">The service's route below the client's <c>BaseAddress</c>, or its whole URL.</param>
    public void Connect(HttpClient client, string path)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(path);
        var url = client.BaseAddress is { } root ? new Uri(root, path) : new Uri(path, UriKind.RelativeOrAbsolute);
        if (!url.IsAbsoluteUri || url.Scheme is not ("http" or "https"))
            throw new ArgumentException($"'{path}' is no HTTP URL, and the client has no BaseAddress", nameof(path));
        _send = (request, cancellationToken) =>
        {
            request.RequestUri = url;
            return client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        };
    }

    /// <summary>From now on a function stands in for the service.</summary>
    /// <param name="respond">
    /// Gets the JSON body of a call, with <c>saga</c>, <c>step</c>, <c>action</c> and <c>input</c>. That of a
    /// compensation can also have <c>output</c> and <c>cause</c>. Calls can overlap.
    /// </param>
    public void Respond(Func<JsonElement, HttpResponseMessage> respond)
    {
        ArgumentNullException.ThrowIfNull(respond);
        _send = async (request, cancellationToken) =>
            respond(JsonElement.Parse(await request.Content!.ReadAsByteArrayAsync(cancellationToken)));
    }

    /// <summary>From now on the service cannot be reached, as in an outage.</summary>
    public void Disconnect() => _send = null;

    /// <summary>
    /// Adds the service to a node. If the application's settings have a service of this name, only its calls are
    /// redirected.
    /// </summary>
    internal void AddTo(IServiceCollection services, NodeOptions node)
    {
        services.AddKeyedSingleton(Name, (_, _) => new HttpMessageInvoker(new Handler(this)));
        var http = node.SagaHttp;
        if (http.Services.Any(service => service.Name == Name))
            return;
        var targets = http.AllowedTargets.Append(SagaHttpOptions.TargetOf(Address)).ToHashSet(StringComparer.Ordinal);
        node.SagaHttp = new SagaHttpOptions(targets, [.. http.Services, Options]);
        services.AddHttpSagaServices(new SagaHttpOptions(targets, [Options]));
    }

    private sealed class Handler(TestSagaService service) : HttpMessageHandler
    {
        /// <remarks>In the thread pool, because the caller is a grain, and the test's code may block.</remarks>
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        ) =>
            service._send is { } send
                ? Task.Run(() => send(request, cancellationToken), cancellationToken)
                : throw new HttpRequestException(
                    HttpRequestError.ConnectionError,
                    $"the test has not connected the service '{service.Name}'"
                );
    }
}
