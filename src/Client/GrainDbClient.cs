using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Values;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// A GrainDb database. Make one and use it everywhere: it is thread-safe and keeps its connections. In a silo with a
/// node, dependency injection gives you one that calls that node without HTTP. A request
/// that fails is sent again, to another endpoint if there is one. Writes of strong keyspaces and increments of counters
/// still take effect once. Other writes of eventual keyspaces can take effect twice: the first attempt can appear after
/// a later write or removal.
/// </summary>
public sealed class GrainDbClient : IDisposable
{
    /// <summary>
    /// Name of the client's meter and of its source of spans, for OpenTelemetry's <c>AddMeter</c> and <c>AddSource</c>.
    /// </summary>
    public const string TelemetryName = "GrainDb.Client";

    private const string TransactionOperation = "transaction";
    private const string NeedsReflection = ValueJson.NeedsReflection;

    /// <summary>Connects to a database.</summary>
    /// <param name="connectionString">
    /// Addresses of nodes, such as <c>http://localhost:8080</c>, and <see cref="GrainDbClientOptions.Parse">other
    /// settings</see>.
    /// </param>
    /// <exception cref="ArgumentException">An address or a setting is wrong.</exception>
    public GrainDbClient(string connectionString)
        : this(GrainDbClientOptions.Parse(connectionString)) { }

    /// <summary>Connects to a database.</summary>
    /// <param name="options">The endpoints, and other settings.</param>
    /// <exception cref="ArgumentException">An option is wrong.</exception>
    public GrainDbClient(GrainDbClientOptions options)
        : this(new Transport(GrainDbClientOptions.Check(options), CreateHandler(options), TimeProvider.System)) { }

    internal GrainDbClient(Transport transport)
        : this(new HttpBackend(transport)) { }

    internal GrainDbClient(IBackend backend)
    {
        Backend = backend;
        Sagas = new SagaClient(backend);
    }

    /// <summary>Business processes over several services.</summary>
    public SagaClient Sagas { get; }

    internal IBackend Backend { get; }

    /// <summary>For eventual keyspaces, which only HTTP serves.</summary>
    internal Transport Transport =>
        (Backend as HttpBackend)?.Transport
        ?? throw new NotSupportedException(
            "The client of a silo's own node has no eventual keyspaces. Set HttpPort in AddGrainDb, "
                + "and use a client of that port, which AddKeyedGrainDbClient registers."
        );

    /// <summary>A keyspace whose values are strings or other bytes.</summary>
    /// <param name="name">Its name.</param>
    public Keyspace<Blob> Keyspace(string name) => new(Backend, name, BlobFormat.Instance);

    /// <summary>A keyspace whose values are stored as JSON.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    /// <param name="type">
    /// Describes the type, such as <c>ShopJson.Default.Order</c> of your <see cref="JsonSerializerContext"/>.
    /// </param>
    public Keyspace<T> Keyspace<T>(string name, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return new(Backend, name, new JsonFormat<T>(type));
    }

    /// <summary>A keyspace whose values are stored as JSON.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    /// <param name="context">Has the type, such as <c>ShopJson.Default</c>.</param>
    /// <exception cref="ArgumentException">The context does not have it.</exception>
    public Keyspace<T> Keyspace<T>(string name, JsonSerializerContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return Keyspace(
            name,
            (JsonTypeInfo<T>?)context.GetTypeInfo(typeof(T))
                ?? throw new ArgumentException(
                    $"{context.GetType().Name} does not describe {typeof(T).Name}; "
                        + $"add [JsonSerializable(typeof({typeof(T).Name}))] to it.",
                    nameof(context)
                )
        );
    }

    /// <summary>
    /// A keyspace whose values are stored as JSON. It finds their members by reflection, and names them in camel case.
    /// </summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public Keyspace<T> Keyspace<T>(string name) => Keyspace(name, ValueJson.Reflect<T>());

    /// <summary>An eventual keyspace whose values are strings or other bytes.</summary>
    /// <param name="name">Its name. Every database has <c>cache</c>.</param>
    public EventualKeyspace<Blob> EventualKeyspace(string name) => new(Transport, name, BlobFormat.Instance);

    /// <summary>An eventual keyspace whose values are stored as JSON.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    /// <param name="type">Describes the type.</param>
    public EventualKeyspace<T> EventualKeyspace<T>(string name, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return new(Transport, name, new JsonFormat<T>(type));
    }

    /// <summary>
    /// An eventual keyspace whose values are stored as JSON. It finds their members by reflection, and names them in
    /// camel case.
    /// </summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public EventualKeyspace<T> EventualKeyspace<T>(string name) => EventualKeyspace(name, ValueJson.Reflect<T>());

    /// <summary>An eventual keyspace of counters.</summary>
    /// <param name="name">Its name.</param>
    public CounterKeyspace Counters(string name) => new(new(Transport, name, DataTypeCalls.Counter));

    /// <summary>An eventual keyspace of sets.</summary>
    /// <param name="name">Its name.</param>
    public SetKeyspace Sets(string name) => new(new(Transport, name, "orset"));

    /// <summary>An eventual keyspace of maps whose values are stored as JSON.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    /// <param name="type">Describes the type.</param>
    public MapKeyspace<T> Maps<T>(string name, JsonTypeInfo<T> type) => new(new(Transport, name, "lwwmap"), type);

    /// <summary>
    /// An eventual keyspace of maps whose values are stored as JSON. It finds their members by reflection, and names
    /// them in camel case.
    /// </summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public MapKeyspace<T> Maps<T>(string name) => Maps(name, ValueJson.Reflect<T>());

    /// <summary>An eventual keyspace of registers whose values are stored as JSON.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    /// <param name="type">Describes the type.</param>
    public RegisterKeyspace<T> Registers<T>(string name, JsonTypeInfo<T> type) =>
        new(new(Transport, name, "register"), type);

    /// <summary>
    /// An eventual keyspace of registers whose values are stored as JSON. It finds their members by reflection, and
    /// names them in camel case.
    /// </summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="name">Its name.</param>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public RegisterKeyspace<T> Registers<T>(string name) => Registers(name, ValueJson.Reflect<T>());

    /// <summary>
    /// Creates a keyspace with the default settings of its kind. One that exists with this kind keeps its settings, so
    /// a program can call this at every start.
    /// </summary>
    /// <param name="name">Its name.</param>
    /// <param name="kind">What it stores. This cannot change later.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>keyspace_exists</c> if the keyspace exists with another kind.
    /// </exception>
    public Task CreateKeyspaceAsync(
        string name,
        KeyspaceKind kind = KeyspaceKind.Strong,
        CancellationToken cancellationToken = default
    ) => CreateKeyspaceInAsync(name, [], kind, cancellationToken);

    /// <summary>
    /// Creates a keyspace in some regions of the database. One that exists with this kind keeps its settings and its
    /// regions.
    /// </summary>
    /// <param name="name">Its name.</param>
    /// <param name="regions">
    /// Of a strong keyspace: its home, and then the regions with readers. Of an eventual one: the regions that hold its
    /// keys. Empty to name none.
    /// </param>
    /// <param name="kind">What it stores. This cannot change later.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>keyspace_exists</c> if the keyspace exists with another kind, or was created without
    /// these regions and never changed.
    /// </exception>
    public Task CreateKeyspaceInAsync(
        string name,
        IReadOnlyList<string> regions,
        KeyspaceKind kind = KeyspaceKind.Strong,
        CancellationToken cancellationToken = default
    ) => CreateAsync(name, regions, kind, retention: null, cancellationToken);

    /// <summary>
    /// Creates a strong keyspace that keeps old versions for some time. If it exists, its retention is raised, unless
    /// somebody has chosen another one than the default.
    /// </summary>
    /// <param name="name">Its name.</param>
    /// <param name="retention">How long its past can be read: 1 minute to 365 days.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>keyspace_exists</c> if the keyspace exists with another kind, and
    /// <c>forbidden</c> if the API key may not raise its retention.
    /// </exception>
    public Task CreateKeyspaceWithRetentionAsync(
        string name,
        TimeSpan retention,
        CancellationToken cancellationToken = default
    ) => CreateAsync(name, [], KeyspaceKind.Strong, retention, cancellationToken);

    private async Task CreateAsync(
        string name,
        IReadOnlyList<string> regions,
        KeyspaceKind kind,
        TimeSpan? retention,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(regions);
        ArgumentException.ThrowIfNullOrEmpty(name);
        await new KeyspaceDeclaration(name, kind, regions, retention).EnsureAsync(Backend.Catalog, cancellationToken);
    }

    /// <summary>Lists the keyspaces that the client's API key can see, by name.</summary>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<IReadOnlyList<KeyspaceInfo>> ListKeyspacesAsync(CancellationToken cancellationToken = default) =>
        Backend.Catalog.ListKeyspacesAsync(cancellationToken);

    /// <summary>
    /// Names the keys at which a strong keyspace is split, and stays split although its ranges are empty. They replace
    /// all that were named before. New splits follow in the background.
    /// </summary>
    /// <param name="name">Its name. It must be partitioned by range, which is the default.</param>
    /// <param name="splitKeys">Up to 4 095 keys in any order; empty to name none.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>keyspace_not_found</c> if there is none.
    /// </exception>
    public async Task SetSplitKeysAsync(
        string name,
        IEnumerable<Key> splitKeys,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(splitKeys);
        var patch = KeyspaceRequest.WriteSplitKeys(splitKeys);
        await Backend.Catalog.ChangeKeyspaceAsync("set_split_keys", name, patch, cancellationToken);
    }

    /// <summary>Deletes a keyspace with all its keys and their history.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>keyspace_not_found</c> if there is none.
    /// </exception>
    public async Task DeleteKeyspaceAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        await Backend.Catalog.DeleteKeyspaceAsync(name, cancellationToken);
    }

#pragma warning disable RS0026 // Overloads with optional parameters: their first parameters tell them apart.
    /// <summary>
    /// Runs an interactive transaction: reads and writes of any keys that take effect together. After a conflict with
    /// another one <b>the whole delegate runs again</b>, because its reads may have changed. So it should do nothing
    /// else that lasts. If it throws, or one of its writes fails, nothing is written.
    /// </summary>
    /// <typeparam name="T">Type of the result.</typeparam>
    /// <param name="work">What to do in the transaction.</param>
    /// <param name="options">How it runs.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>What the delegate returned in the attempt that was committed.</returns>
    /// <exception cref="GrainDbException">
    /// It met conflicts until its timeout, or failed. Its outcome says whether it is committed.
    /// </exception>
    public async Task<T> TransactAsync<T>(
        Func<Transaction, Task<T>> work,
        TransactionOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(work);
        return await ObserveAsync(work, work, options, cancellationToken);
    }

    /// <inheritdoc cref="TransactAsync{T}(Func{Transaction, Task{T}}, TransactionOptions, CancellationToken)"/>
    public Task TransactAsync(
        Func<Transaction, Task> work,
        TransactionOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(work);
        return ObserveAsync(
            async transaction =>
            {
                await work(transaction);
                return true;
            },
            work,
            options,
            cancellationToken
        );
    }

    /// <summary>
    /// Runs a whole transaction in one request. That is faster than an interactive one, and meets fewer conflicts.
    /// </summary>
    /// <param name="request">What to check, read and write.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>What was read, and whether the checks held.</returns>
    /// <exception cref="GrainDbException">It failed. Its outcome says whether it is committed.</exception>
    public Task<TransactionResult> TransactAsync(
        TransactionRequest request,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(request);
        return request.SendAsync(Backend, cancellationToken);
    }
#pragma warning restore RS0026

    /// <summary>Grants a lease, and renews it until you dispose it.</summary>
    /// <param name="ttl">How long it lives after a renewal: 2 s to 1 h.</param>
    /// <param name="cancellationToken">Ends the call, and not the lease.</param>
    /// <exception cref="GrainDbException">It failed. A lease that was granted anyway ends by itself.</exception>
    public async Task<Lease> GrantLeaseAsync(TimeSpan ttl, CancellationToken cancellationToken = default) =>
        new(await LeaseKeeper.GrantAsync(Backend.Leases, ttl, key: null, cancellationToken));

    /// <summary>
    /// Closes the connections. Calls and watches that still wait end with <see cref="ObjectDisposedException"/>; a
    /// write among them may take effect. The client of a silo's own node ignores this, and ends with its silo.
    /// </summary>
    public void Dispose() => Backend.Dispose();

    private async Task<T> ObserveAsync<T>(
        Func<Transaction, Task<T>> work,
        Delegate callersWork,
        TransactionOptions? options,
        CancellationToken cancellationToken
    ) =>
        await ClientInstruments.ObserveAsync(
            TransactionOperation,
            keyspace: null,
            () => RepeatAsync(work, callersWork, options ?? new(), cancellationToken),
            _ => null
        );

    private Task<T> RepeatAsync<T>(
        Func<Transaction, Task<T>> work,
        Delegate callersWork,
        TransactionOptions options,
        CancellationToken cancellationToken
    )
    {
        var attempts = new TransactionAttempts<QualifiedKey>(
            options.UseClaims ? options.Claim ?? [] : null,
            options.RetryTimeAt(Backend),
            static key => key.Keyspace,
            () => DelegatePace.Of(callersWork),
            Backend.Time
        );
        return attempts.RunAsync<T, GrainDbException>(
            () => Transaction.AttemptAsync(Backend, work, options, attempts, cancellationToken),
            static failed => failed.Failure.EndsTransaction,
            static failed => failed.Failure.Code == Failure.TransactionConflict ? failed.Failure.Keys : null,
            (failed, pause) =>
            {
                ClientInstruments.CountRetry(TransactionOperation, keyspace: null, failed.Failure);
                return Backend.PauseAsync(pause + failed.Failure.RetryAfter, cancellationToken);
            }
        );
    }

    internal static SocketsHttpHandler CreateHandler(GrainDbClientOptions options)
    {
        var handler = Connections.ToNodes(options);
        options.ConfigureHandler?.Invoke(handler);
        ServerTrust.Configure(handler, options.CaFile, $"{nameof(options.CaFile)} (CA= in a connection string)");
        return handler;
    }
}
