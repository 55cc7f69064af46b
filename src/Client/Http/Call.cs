using System.Buffers;
using GrainDb.Client.Core;
using GrainDb.Shared.Admission;
using GrainDb.Shared.Bundles;
using GrainDb.Shared.Rows;

namespace GrainDb.Client.Http;

/// <summary>
/// A request that can be sent several times, to any endpoint: a write has an idempotency key or a transaction's id, or
/// may take effect twice. Everything else changes nothing that lasts.
/// </summary>
internal sealed class Call
{
    public const string ExpiresAtHeader = "GrainDb-Expires-At";
    public const string ContextHeader = "GrainDb-Context";

    /// <summary>A drawn key is guaranteed for so long after the client has stopped repeating its request.</summary>
    private static readonly TimeSpan KeyMargin = TimeSpan.FromSeconds(5);

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _head;

    private readonly List<(string Name, string Value)> _headers = [];

    private Call(HttpMethod method, string path)
    {
        Method = method;
        Path = path;
        Operation = method.Method;
    }

    public HttpMethod Method { get; }

    /// <summary>Path and query, encoded.</summary>
    public string Path { get; }

    /// <summary>Its name in spans and metrics.</summary>
    public string Operation { get; private set; }

    /// <summary>Its keyspace in spans and metrics; null unless it has exactly one.</summary>
    public string? Keyspace { get; private set; }

    /// <summary>The key whose leader answers it best; null if any node does.</summary>
    public QualifiedKey? LeaderOf { get; private set; }

    /// <summary>Whether <see cref="LeaderOf"/> is its only key, or where it begins to read many.</summary>
    public KeyRole KeyRole { get; private set; }

    /// <summary>Whether its page may come as a <see cref="Wire.RowFrame"/>.</summary>
    public bool AcceptsRows { get; private set; }

    /// <summary>Whether the caller will call <see cref="Answer.Release"/>.</summary>
    public bool RentsBody { get; private set; }

    /// <summary>
    /// Whether a frame has arrived damaged, so that further attempts ask for JSON. A gateway that takes every body for
    /// text damages each frame.
    /// </summary>
    public bool HadDamagedRows { get; set; }

    /// <summary>Whether it may share a request with other calls.</summary>
    public bool MayShare { get; set; }

    /// <summary>Where its first attempt goes if that endpoint works; null for the usual choice.</summary>
    public Endpoints.Endpoint? Preferred { get; set; }

    /// <summary>Where its last attempt went.</summary>
    public Endpoints.Endpoint? SentTo { get; set; }

    /// <summary>Whether other transactions wait for it. Its bundle then waits for no other.</summary>
    public bool IsUrgent { get; set; }

    /// <summary>Whether a cancellation only prevents further attempts, and lets the present one end.</summary>
    public bool FinishesAttempt { get; set; }

    /// <summary>Whether its caller can do without it, so that it is not repeated.</summary>
    public bool IsOptional { get; set; }

    /// <summary>Whether it passes the <see cref="CallQueues"/>, as all calls of a transaction do.</summary>
    public bool SkipsQueue { get; private set; }

    /// <summary>
    /// Whether neither a queue nor the retry budget may delay it. A late renewal would lose its lease, and an open
    /// transaction holds up others.
    /// </summary>
    public bool IsNeverDelayed => SkipsQueue || IsInTransaction;

    /// <summary>Its place among the calls under way; null while it has none.</summary>
    public (AdmissionQueue Queue, Ticket Ticket)? Place { get; set; }

    public ReadOnlyMemory<byte>? Body { get; init; }

    public string? MediaType { get; init; }

    /// <summary>Null for a request outside any session.</summary>
    public Session? Session { get; init; }

    /// <summary>Whether it belongs to an interactive transaction, which a conflict ends.</summary>
    public bool IsInTransaction { get; init; }

    /// <summary>Whether it changes what others see.</summary>
    public bool IsWrite { get; private init; }

    /// <summary>Whether an attempt had an unknown outcome. It may lie in a node that hangs, and arrive later.</summary>
    public bool MayArriveAgain { get; set; }

    /// <summary>The timestamp after which its present attempt must not begin; null for none.</summary>
    public string? NotAfter { get; set; }

    /// <summary>Whether it increments the counter <see cref="LeaderOf"/> (<see cref="IncrementRoute"/>).</summary>
    public bool IsIncrement { get; private set; }

    private bool HasKey { get; init; }

    /// <summary>Whether the client drew its idempotency key, so that nobody repeats it after the time limit.</summary>
    private bool HasDrawnKey { get; init; }

    /// <summary>A request that changes nothing, or only the state of an open transaction.</summary>
    public static Call Harmless(
        HttpMethod method,
        string path,
        ReadOnlyMemory<byte>? body = null,
        string? mediaType = null,
        Session? session = null,
        bool isInTransaction = false
    ) =>
        new(method, path)
        {
            Body = body,
            MediaType = mediaType,
            Session = session,
            IsInTransaction = isInTransaction,
        };

    /// <summary>A request that must take effect once.</summary>
    /// <param name="method">The method.</param>
    /// <param name="path">Path and query, encoded.</param>
    /// <param name="idempotencyKey">Null to draw a new one.</param>
    /// <param name="body">Null for none.</param>
    /// <param name="mediaType">Of the body.</param>
    /// <param name="session">Null for none.</param>
    public static Call Write(
        HttpMethod method,
        string path,
        string? idempotencyKey = null,
        ReadOnlyMemory<byte>? body = null,
        string? mediaType = null,
        Session? session = null
    ) =>
        new Call(method, path)
        {
            Body = body,
            MediaType = mediaType,
            Session = session,
            IsWrite = true,
            HasKey = true,
            HasDrawnKey = idempotencyKey is null,
        }.With("Idempotency-Key", idempotencyKey ?? Guid.NewGuid().ToString("N"));

    /// <summary>
    /// The commit of an interactive transaction. Its id lets it take effect once, so it needs no idempotency key, which
    /// a range would have to log and to keep.
    /// </summary>
    public static Call Commit(string path, ReadOnlyMemory<byte>? body, Session? session) =>
        new(HttpMethod.Post, path)
        {
            Body = body,
            MediaType = "application/json",
            Session = session,
            IsInTransaction = true,
            IsWrite = true,
        };

    /// <summary>
    /// A write of an eventual keyspace. Done twice it can leave the value there twice. If one replica stores it
    /// and then goes down, it can bring back a value that was replaced or removed meanwhile. With an idempotency key it
    /// would need one certain replica, and fail while that is down.
    /// </summary>
    public static Call WriteAgain(
        HttpMethod method,
        string path,
        ReadOnlyMemory<byte>? body = null,
        string? mediaType = null
    ) =>
        new(method, path)
        {
            Body = body,
            MediaType = mediaType,
            IsWrite = true,
        };

    public static string WithQuery(string path, string parameter) =>
        parameter.Length == 0 ? path : $"{path}{(path.Contains('?') ? '&' : '?')}{parameter}";

    /// <summary>A cursor can come back from a browser, so it is escaped.</summary>
    public static string WithCursor(string path, string? cursor) =>
        WithQuery(path, string.IsNullOrEmpty(cursor) ? "" : $"cursor={Uri.EscapeDataString(cursor)}");

    public static string WithTimeToLive(string path, TimeSpan? ttl) =>
        WithQuery(path, Ttl.ToSent(ttl) is { } time ? $"ttl={Ttl.Format(time)}" : "");

    public Call Named(string operation, string? keyspace = null)
    {
        (Operation, Keyspace) = (operation, keyspace);
        return this;
    }

    /// <summary>Marks a call that waits on purpose, or for which others wait.</summary>
    public Call SkippingQueue()
    {
        SkipsQueue = true;
        return this;
    }

    /// <summary>Marks a request that a bundle takes: one for a single key, or of a transaction.</summary>
    public Call Shareable(QualifiedKey? leaderOf = null)
    {
        (MayShare, LeaderOf) = (!(Body?.Length > Bundler.MaxCallBytes), leaderOf);
        return this;
    }

    /// <summary>
    /// Marks an increment. A counter has no leader, but the search for one tells the regions of the endpoints.
    /// </summary>
    public Call Incrementing(QualifiedKey counter)
    {
        (IsIncrement, LeaderOf) = (true, counter);
        return this;
    }

    /// <summary>Marks a scan, count, query or deletion. The leader of its first key answers it best.</summary>
    /// <param name="bound">Where it begins; null if any node does.</param>
    /// <param name="isDescending">Whether it reads the keys below that bound.</param>
    public Call ScanningFrom(QualifiedKey? bound, bool isDescending = false)
    {
        (LeaderOf, KeyRole) = (bound, isDescending ? KeyRole.ScanEnd : KeyRole.ScanStart);
        return this;
    }

    /// <summary>Asks for a page as lengths and stored bytes.</summary>
    public Call AcceptingRows(bool rentsBody = false)
    {
        AcceptsRows = true;
        RentsBody = rentsBody;
        return this;
    }

    public Call At(EventualLevel? level) =>
        With(
            "GrainDb-Consistency",
            level switch
            {
                EventualLevel.One => "one",
                EventualLevel.Quorum => "quorum",
                EventualLevel.All => "all",
                EventualLevel.Local => "local",
                EventualLevel.Each => "each",
                _ => null,
            }
        );

    /// <summary>Asks for the stored bytes of JSON values.</summary>
    public Call Exact(bool isExact) => With("GrainDb-Exact", isExact ? "true" : null);

    public Call With(string header, string? value)
    {
        if (value is not null)
            _headers.Add((header, value));
        return this;
    }

    /// <param name="endpoint">Where it goes.</param>
    /// <param name="limit">The time for this attempt.</param>
    /// <param name="repeatsFor">How long further attempts may still arrive; null if that is unknown.</param>
    /// <exception cref="ArgumentException">A header has characters that none can have.</exception>
    public HttpRequestMessage ToRequest(Endpoints.Endpoint endpoint, TimeSpan limit, TimeSpan? repeatsFor = null)
    {
        var request = endpoint.CreateRequest(Method, Path);
        WriteHeaders(
            request.Headers,
            static (headers, name, value) => headers.TryAddWithoutValidation(name, Checked(name, value)),
            limit,
            repeatsFor
        );
        if (Body is null && (Method == HttpMethod.Get || Method == HttpMethod.Head))
            return request;

        // SocketsHttpHandler silently sends a request without content again if the connection ends before the answer.
        // It then reports only what became of the last one, such as that it could not connect.
        request.Content = new ReadOnlyMemoryContent(Body.GetValueOrDefault());
        if (RequestSizes.NeedsConsent(Body.GetValueOrDefault().Length))
            request.Headers.ExpectContinue = true;
        if (Body is not null && MediaType is not null)
            request.Content.Headers.TryAddWithoutValidation("Content-Type", Checked("Content-Type", MediaType));
        return request;
    }

    /// <summary>The same for a bundle. Its head is valid until this thread makes the next one.</summary>
    public BundlePart ToPart(TimeSpan limit, TimeSpan? repeatsFor)
    {
        var head = _head is { Capacity: <= Bundler.MaxCallBytes } ? _head : _head = new();
        head.ResetWrittenCount();
        BundlePart.WriteLine(head, Method.Method, ' ', Checked("The path", Path));
        WriteHeaders(head, Write, limit, repeatsFor);
        if (Body is not null && MediaType is not null)
            Write(head, "Content-Type", MediaType);
        return new(Number: 0, head.WrittenMemory, Body.GetValueOrDefault());

        static void Write(ArrayBufferWriter<byte> head, string name, string value) =>
            BundlePart.WriteLine(head, name, ':', Checked(name, value));
    }

    private void WriteHeaders<T>(T to, Action<T, string, string> write, TimeSpan limit, TimeSpan? repeatsFor)
    {
        foreach (var (name, value) in _headers)
            write(to, name, value);
        if (AcceptsRows)
            write(to, "Accept", HadDamagedRows ? "application/json" : $"{RowFormat.MediaType}, application/json;q=0.9");
        write(to, "GrainDb-Timeout", Durations.Format(limit));
        if (NotAfter is not null)
            write(to, "GrainDb-Not-After", NotAfter);
        if (HasDrawnKey && repeatsFor is { } time)
            write(to, "GrainDb-Idempotency-Lifetime", Durations.Format(time + KeyMargin));
        if (HasKey && MayArriveAgain)
            write(to, "GrainDb-Earlier-Unanswered", "true");
        if (Session?.Token is { } token)
            write(to, "GrainDb-Session", token);
    }

    /// <summary>
    /// Checks a header that may come from a user. HttpClient checks it too strictly, since the database stores any
    /// media type, or not at all: a line break would then begin another header.
    /// </summary>
    private static string Checked(string name, string value) =>
        value.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? throw new ArgumentException($"{name} has characters other than printable ASCII.", nameof(value))
            : value;
}
