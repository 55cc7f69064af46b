using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Keyspaces;
using GrainDb.Api.Queries;
using GrainDb.Api.Requests;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Wire;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Server.Backend;

/// <summary>Keyspaces and indexes through the node in this silo.</summary>
internal sealed class NodeCatalog(NodeAccess node) : ICatalogBackend
{
    private IKeyspaceCatalog Keyspaces => node.Get<IKeyspaceCatalog>();

    private IIndexes Indexes => node.Get<IIndexes>();

    public Task CreateKeyspaceAsync(string name, byte[] settings, CancellationToken cancellationToken) =>
        ChangeAsync(
            new("create", name),
            token => Keyspaces.CreateAsync(KeyspaceBinder.Bind(name, Parse(settings)), idempotency: null, token),
            cancellationToken
        );

    public Task<KeyspaceDocument> GetKeyspaceAsync(string name, CancellationToken cancellationToken) =>
        ReadAsync(
            new("describe", name),
            async deadline =>
                DocumentOf(await Keyspaces.GetAsync(name, deadline.Token) ?? throw KeyspacesApi.NotFound(name)),
            cancellationToken
        );

    public async Task<IReadOnlyList<KeyspaceInfo>> ListKeyspacesAsync(CancellationToken cancellationToken)
    {
        var all = await ReadAsync(
            new("list_keyspaces"),
            deadline => Keyspaces.ListAsync(deadline.Token),
            cancellationToken
        );
        return [.. all.Select(each => new KeyspaceInfo(each.Name, KindOf(each), KeyspaceView.Of(each).System))];
    }

    public Task ChangeKeyspaceAsync(
        string operation,
        string name,
        byte[] settings,
        CancellationToken cancellationToken
    ) =>
        ChangeAsync(
            new(operation, name),
            token =>
                Keyspaces.UpdateAsync(name, KeyspaceBinder.BindPatch(name, Parse(settings)), idempotency: null, token),
            cancellationToken
        );

    public Task DeleteKeyspaceAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            new("delete_keyspace", name),
            token =>
            {
                KeyspaceBinder.CheckName(name);
                return Keyspaces.DeleteAsync(name, idempotency: null, token);
            },
            cancellationToken
        );

    public async Task<bool> CreateIndexAsync(
        string keyspace,
        string name,
        byte[] definition,
        CancellationToken cancellationToken
    )
    {
        await ChangeAsync(
            new("create_index", keyspace),
            token => Indexes.CreateAsync(keyspace, QueryBinder.BindIndex(name, definition), notAfter: default, token),
            cancellationToken
        );
        return false;
    }

    public async Task<long?> GetBuildProgressAsync(string keyspace, string name, CancellationToken cancellationToken)
    {
        var index = await ReadAsync(
            new("create_index", keyspace),
            deadline => IndexesApi.FindAsync(Indexes, keyspace, name, caller: null, deadline),
            cancellationToken
        );
        return index.IsReady ? null : index.PassedKeys;
    }

    public Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            new("delete_index", keyspace),
            token => Indexes.DeleteAsync(keyspace, name, notAfter: default, token),
            cancellationToken
        );

    private static KeyspaceBody Parse(byte[] settings) => JsonBody.Parse(settings, KeyspaceJson.Default.KeyspaceBody);

    private static KeyspaceDocument DocumentOf(KeyspaceDescriptor keyspace)
    {
        var view = KeyspaceView.Of(keyspace);
        JsonElement? regions = view.Regions is null
            ? null
            : JsonSerializer.SerializeToElement(view.Regions, JsonSerializerOptions.Web);
        return new(view.Name, view.Conflict, view.System, view.Retention, view.Generation, regions);
    }

    private static KeyspaceKind KindOf(KeyspaceDescriptor keyspace) =>
        KeyspaceRequest.KindOf(KeyspaceView.Of(keyspace).Conflict);

    private Task<T> ReadAsync<T>(NodeCall call, Func<Deadline, Task<T>> read, CancellationToken cancellationToken) =>
        CallAsync(node, call, read, NodeOutcome.NotApplied, cancellationToken);

    private Task<bool> ChangeAsync(
        NodeCall call,
        Func<CancellationToken, Task> change,
        CancellationToken cancellationToken
    ) =>
        CallAsync(
            node,
            call,
            async deadline =>
            {
                await change(deadline.Token);
                return true;
            },
            NodeOutcome.Unknown,
            cancellationToken
        );

    /// <summary>The catalog takes no time limit, so a token ends the call.</summary>
    public static Task<T> CallAsync<T>(
        NodeAccess node,
        NodeCall call,
        Func<Deadline, Task<T>> attempt,
        NodeOutcome ifLate,
        CancellationToken cancellationToken
    ) =>
        node.CallAsync(
            call,
            async left =>
            {
                using var deadline = Deadline.Start(left, cancellationToken);
                try
                {
                    return await attempt(deadline);
                }
                catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
                {
                    throw new NodeException(new(ErrorCode.Unavailable, ifLate, "the catalog did not respond in time"));
                }
            },
            cancellationToken
        );
}
