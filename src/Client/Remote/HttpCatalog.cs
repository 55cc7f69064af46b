using GrainDb.Client.Core.Backend;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>The routes below <c>/v1/keyspaces</c>.</summary>
internal sealed class HttpCatalog(Transport transport) : ICatalogBackend
{
    private const string Json = "application/json";

    public static string IndexPath(string keyspace, string name) =>
        $"{PathOf(keyspace)}/indexes/{UrlPath.Segment(name)}";

    public Task CreateKeyspaceAsync(string name, byte[] settings, CancellationToken cancellationToken) =>
        SendAsync(
            Call.Write(HttpMethod.Put, PathOf(name), body: settings, mediaType: Json).Named("create", name),
            cancellationToken
        );

    public async Task<KeyspaceDocument> GetKeyspaceAsync(string name, CancellationToken cancellationToken)
    {
        var call = Call.Harmless(HttpMethod.Get, PathOf(name)).Named("describe", name);
        return (await SendAsync(call, cancellationToken)).Read(WireJson.Default.KeyspaceDocument);
    }

    public async Task<IReadOnlyList<KeyspaceInfo>> ListKeyspacesAsync(CancellationToken cancellationToken)
    {
        var call = Call.Harmless(HttpMethod.Get, "/v1/keyspaces").Named("list_keyspaces");
        var list = (await SendAsync(call, cancellationToken)).Read(WireJson.Default.KeyspaceList);
        return list.Keyspaces.ConvertAll(each => new KeyspaceInfo(
            each.Name,
            KeyspaceRequest.KindOf(each.Conflict),
            each.System
        ));
    }

    public Task ChangeKeyspaceAsync(
        string operation,
        string name,
        byte[] settings,
        CancellationToken cancellationToken
    ) =>
        SendAsync(
            Call.Write(HttpMethod.Patch, PathOf(name), body: settings, mediaType: Json).Named(operation, name),
            cancellationToken
        );

    public Task DeleteKeyspaceAsync(string name, CancellationToken cancellationToken) =>
        SendAsync(
            Call.Write(HttpMethod.Delete, $"{PathOf(name)}?confirm={UrlPath.Segment(name)}")
                .Named("delete_keyspace", name),
            cancellationToken
        );

    public async Task<bool> CreateIndexAsync(
        string keyspace,
        string name,
        byte[] definition,
        CancellationToken cancellationToken
    )
    {
        var call = Call.WriteAgain(HttpMethod.Put, IndexPath(keyspace, name), definition, Json);
        return await ReadProgressAsync(call.Named("create_index", keyspace), cancellationToken) is null;
    }

    public Task<long?> GetBuildProgressAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        ReadProgressAsync(
            Call.Harmless(HttpMethod.Get, IndexPath(keyspace, name)).Named("create_index", keyspace),
            cancellationToken
        );

    public Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        SendAsync(
            Call.WriteAgain(HttpMethod.Delete, IndexPath(keyspace, name)).Named("delete_index", keyspace),
            cancellationToken
        );

    private static string PathOf(string keyspace) => $"/v1/keyspaces/{UrlPath.Segment(keyspace)}";

    private async Task<long?> ReadProgressAsync(Call call, CancellationToken cancellationToken)
    {
        var index = (await SendAsync(call, cancellationToken)).Read(WireJson.Default.IndexDocument);
        return index.State == "ready" ? null : index.PassedKeys;
    }

    private async Task<Answer> SendAsync(Call call, CancellationToken cancellationToken) =>
        (await transport.SendAsync(call, cancellationToken)).Require();
}
