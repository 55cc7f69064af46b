using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Wire;
using GrainDb.Shared.Admission;

namespace GrainDb.Client.Http;

/// <summary>
/// Sends requests: to the leader of their key or the nearest endpoint that works, and again after a failure, as far as
/// <see cref="RetryRules"/> and the time limit allow.
/// </summary>
internal sealed class Transport : IDisposable
{
    /// <summary>An answer that says that the time is over has this long to arrive.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(250);

    private readonly HttpClient _http;
    private readonly Endpoints _endpoints;
    private readonly EndpointResolver? _resolver;
    private readonly DistanceProbe? _probe;
    private readonly LayoutReader _layouts;
    private readonly Leaders? _leaders;
    private readonly TimeProvider _time;
    private readonly DatabaseClock _clock;
    private readonly CallQueues _queues;
    private readonly RetryBudget _retries;

    /// <summary>Never disposed, because calls still look at its token afterwards. It has no timer.</summary>
    private readonly CancellationTokenSource _disposed = new();

    public Transport(GrainDbClientOptions options, HttpMessageHandler handler, TimeProvider time)
    {
        _http = new HttpClient(TraceHeaders.Around(handler)) { Timeout = System.Threading.Timeout.InfiniteTimeSpan };
        _endpoints = new(options.Endpoints, time, options.ShareRequests ? each => new(each, _http, time) : null);
        if (!string.IsNullOrEmpty(options.ApiKey))
            _http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", $"Bearer {options.ApiKey}");
        if (options.ResolveEndpoints)
            _resolver = new(_endpoints, options.LookUp, ResolvedAddressBypass.Install(handler, _endpoints.All), time);
        _probe = options.PreferNearest ? new DistanceProbe(_endpoints, _http, time) : null;
        _layouts = new(_endpoints, AskQuietlyAsync, time);
        _leaders = _probe is null ? null : new Leaders(_endpoints, _layouts, time);
        WaitingBegins = new((handler as SocketsHttpHandler)?.MaxConnectionsPerServer ?? int.MaxValue, time);
        _time = time;
        _clock = new(time);
        _queues = new(time);
        _retries = new(time);
        Timeout = options.Timeout;
    }

    /// <summary>Time limit of a request with all its attempts.</summary>
    public TimeSpan Timeout { get; private set; }

    public TimeProvider Time => _time;

    /// <inheritdoc cref="DatabaseClock.LastCommit"/>
    public long LastCommit => _clock.LastCommit;

    public LayoutReader Layouts => _layouts;

    /// <summary>Null if the client goes to no leaders, or has only one endpoint now.</summary>
    public Leaders? Leaders => _endpoints.Count > 1 ? _leaders : null;

    /// <summary>Null unless the client resolves its endpoints.</summary>
    public EndpointResolver? Resolver => _resolver;

    public WaitingBegins<QualifiedKey> WaitingBegins { get; }

    public int EndpointCount => _endpoints.Count;

    /// <summary>Cancelled when the client is disposed.</summary>
    public CancellationToken Disposed => _disposed.Token;

    /// <summary>How it waits between attempts; tests need not wait.</summary>
    public Func<TimeSpan, CancellationToken, Task> Delay { get; init; } = Task.Delay;

    /// <summary>The same connections and endpoints with another time limit. Do not dispose it.</summary>
    public Transport Within(TimeSpan timeout)
    {
        var view = (Transport)MemberwiseClone();
        view.Timeout = timeout;
        return view;
    }

    /// <summary>Waits between attempts.</summary>
    /// <exception cref="ObjectDisposedException">The client is disposed meanwhile.</exception>
    public async Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Disposed);
        try
        {
            await Delay(pause, ending.Token);
        }
        catch (OperationCanceledException)
        {
            ThrowIfDisposed();
            throw new TaskCanceledException(message: null, innerException: null, cancellationToken);
        }
    }

    public void ThrowIfDisposed() =>
        ObjectDisposedException.ThrowIf(_disposed.IsCancellationRequested, typeof(GrainDbClient));

    /// <returns>
    /// The answer: a success, a refusal that repeating the request would not change, or
    /// <see cref="CallQueues.Refusal"/>. That is not thrown here, because an overloaded program has many of them.
    /// </returns>
    /// <exception cref="GrainDbException">Every attempt within the time limit failed.</exception>
    public Task<Answer> SendAsync(Call call, CancellationToken cancellationToken) =>
        ClientInstruments.IsEnabled ? ObserveAsync(call, cancellationToken) : RunAsync(call, cancellationToken);

    private Task<Answer> ObserveAsync(Call call, CancellationToken cancellationToken) =>
        ClientInstruments.ObserveAsync(
            call.Operation,
            call.Keyspace,
            () => RunAsync(call, cancellationToken),
            answer => answer.Failure
        );

    private async Task<Answer> RunAsync(Call call, CancellationToken cancellationToken)
    {
        Answer? answer = null;
        try
        {
            return answer = await RepeatAsync(call, cancellationToken);
        }
        catch (GrainDbException exception)
        {
            answer = new(exception.Failure);
            throw;
        }
        finally
        {
            CallQueues.Leave(call, answer);
        }
    }

    /// <summary>Gives a call a place in its queue, unless it has one or needs none.</summary>
    private ValueTask<TimeSpan> EnterAsync(Call call, long began, TimeSpan left, CancellationToken cancellationToken)
    {
        if (call.Place is not null || _queues.Of(call) is not { } queue)
            return new(left);
        if (queue.TryEnter() is not { } ticket)
            return WaitAsync(call, queue, began, left, cancellationToken);
        call.Place = (queue, ticket);
        return new(left);
    }

    /// <returns>The time that the call has left; none if it is refused.</returns>
    private async ValueTask<TimeSpan> WaitAsync(
        Call call,
        AdmissionQueue queue,
        long began,
        TimeSpan left,
        CancellationToken cancellationToken
    )
    {
        if (await queue.EnterAsync(left, CallQueues.LongestWait(left), cancellationToken) is not { } ticket)
            return cancellationToken.IsCancellationRequested
                ? throw new TaskCanceledException(message: null, innerException: null, cancellationToken)
                : TimeSpan.Zero;

        // A busy thread pool can use up the rest of the time, even after the call was admitted.
        call.Place = (queue, ticket);
        return Timeout - _time.GetElapsedTime(began);
    }

    /// <summary>
    /// A call keeps its place between its attempts, so a node that is overloaded gets fewer calls. But it gives the
    /// place up while it waits for a range, because the calls for other ranges need it.
    /// </summary>
    private async Task<Answer> RepeatAsync(Call call, CancellationToken cancellationToken)
    {
        var began = _time.GetTimestamp();
        var isUnknown = call.IsWrite && call.MayArriveAgain;
        var left = await EnterAsync(call, began, Timeout, cancellationToken);
        if (left <= TimeSpan.Zero)
            return new(RetryRules.Conclude(CallQueues.Refusal, call, isUnknown));
        if (_resolver is not null)
            left = await WaitForAddressesAsync(left, cancellationToken);
        var range = call.LeaderOf is { } key ? Leaders?.Find(key, call.IsIncrement, call.KeyRole) : null;
        IncrementRoute? route = null;
        Failure? reason = null;
        for (var attempts = 1; ; attempts++)
        {
            var endpoint = call.SentTo = attempts == 1 ? ChooseFirst(call, range?.Leader) : Choose(route: route);
            var limit = RetryRules.LimitAttempt(left, _endpoints.Count > 1);

            // The id of an interactive transaction already lets it commit only once, and only until its deadline.
            long? sent = call is { IsWrite: true, IsInTransaction: false } ? _clock.Elapsed : null;
            call.NotAfter = sent is null ? null : _clock.EndOf(sent.Value, limit);

            // An unanswered attempt may lie in a node that hangs, and nodes before 0.6.0 run it however late it is. So
            // ask for the full guarantee of the key.
            var answer = await TryAsync(
                endpoint,
                call,
                limit,
                isUnknown ? null : Timeout,
                call.FinishesAttempt && !cancellationToken.IsCancellationRequested
                    ? CancellationToken.None
                    : cancellationToken
            );
            if (sent is not null)
                _clock.Learn(answer, sent.Value);
            if (call.IsWrite)
                _clock.NoteCommit(answer);
            range?.Learn(answer, call.KeyRole);
            if (reason is not null)
                _retries.NoteEnd(reason, answer.Failure);
            if (answer.Failure is not { } failure)
                return answer;
            if (call.IsOptional || !RetryRules.MayRepeat(failure, call.IsInTransaction))
                return answer.With(RetryRules.Conclude(failure, call, isUnknown));

            call.MayShare &= attempts < _endpoints.Count; // a proxy may fail only bundles
            call.MayArriveAgain |= failure.Outcome == Outcome.Unknown;
            isUnknown |= call.IsWrite && failure.Outcome == Outcome.Unknown;
            reason = RetryRules.ReasonAfter(failure, limit, reason);
            if (call.IsIncrement && isUnknown)
            {
                route ??= new(endpoint, call.LeaderOf!.Value.Keyspace);
                left = Timeout - _time.GetElapsedTime(began);
                await route.WidenAsync(_layouts, _endpoints, left, _time, cancellationToken);
            }

            var pause = RetryRules.PauseAfter(failure, attempts, _endpoints.Count);
            var mayWait = _time.GetElapsedTime(began) + pause < Timeout;
            if (Endings.Of(failure.Code) == Ending.Inconclusive)
                CallQueues.Leave(call, answer);
            if (mayWait && pause > TimeSpan.Zero)
            {
                await PauseAsync(pause, cancellationToken);
                while (
                    !call.IsNeverDelayed
                    && _retries.FurtherPause(failure, pause, Timeout - _time.GetElapsedTime(began), Timeout) is { } more
                )
                    await PauseAsync(more, cancellationToken);
            }

            left = Timeout - _time.GetElapsedTime(began);
            if (mayWait && left > TimeSpan.Zero)
                left = await EnterAsync(call, began, left, cancellationToken);
            if (!mayWait || left <= TimeSpan.Zero)
                throw new GrainDbException(RetryRules.Conclude(reason, call, isUnknown));
            ClientInstruments.CountRetry(call.Operation, call.Keyspace, failure);
        }
    }

    /// <summary>Asks one endpoint for the present layout of a keyspace; null if no node has told it.</summary>
    public async Task<LayoutDocument?> ReadLayoutAsync(string keyspace)
    {
        await WaitForAddressesAsync(Timeout, CancellationToken.None);
        var layout = await _layouts.ReadAsync(Choose(), keyspace);
        if (layout is { Ranges.Count: var ranges })
            Leaders?.Refresh(keyspace, ranges);
        return layout;
    }

    /// <summary>Sends a request once.</summary>
    public Task<Answer> TryAsync(Call call, TimeSpan limit, CancellationToken cancellationToken) =>
        TryAsync(ChooseFirst(call, leader: null), call, limit, repeatsFor: null, cancellationToken);

    /// <summary>Sends a GET once to each endpoint. All have ended within the limit.</summary>
    public async Task<IEnumerable<Task<(string Address, Answer Answer)>>> AskEachAsync(
        string path,
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        var left = await WaitForAddressesAsync(limit - Grace, cancellationToken);
        return _endpoints.All.Select(async endpoint =>
            (
                endpoint.ToString(),
                await TryAsync(endpoint, Call.Harmless(HttpMethod.Get, path), left, null, cancellationToken)
            )
        );
    }

    /// <summary>
    /// Lets a call of a new or idle client wait for the addresses of its names, for at most half of its time.
    /// </summary>
    /// <returns>The time that the call has left.</returns>
    private async ValueTask<TimeSpan> WaitForAddressesAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        ThrowIfDisposed();
        if (_resolver?.RefreshIfDue() is not { IsCompleted: false } lookups)
            return limit;
        var (began, half) = (_time.GetTimestamp(), limit / 2);
        // The attempt that follows reports a cancellation.
        await lookups.WaitAsync(half, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var waited = _time.GetElapsedTime(began);
        return waited < half ? limit - waited : half;
    }

    private async Task<Answer> TryAsync(
        Endpoints.Endpoint endpoint,
        Call call,
        TimeSpan limit,
        TimeSpan? repeatsFor,
        CancellationToken cancellationToken
    )
    {
        ThrowIfDisposed();
        if (RequestSizes.Check(call) is { } tooLarge)
            return new Answer(tooLarge);
        using var ending = new CancellationTokenSource(limit + Grace, _time);
        // Cheaper than a linked source.
        using var link = cancellationToken.UnsafeRegister(Cancel, ending);
        using var disposal = Disposed.UnsafeRegister(Cancel, ending);
        // A bundle cannot continue a trace.
        var bundler = call.MayShare && Activity.Current is not { Recorded: true } ? endpoint.Bundler : null;
        try
        {
            Answer? answer = null;
            if (
                bundler?.Enter() == true
                && !ending.IsCancellationRequested
                && call.ToPart(limit, repeatsFor) is { Length: <= Bundler.MaxCallBytes } part
            )
            {
                answer = await bundler.SendAsync(part, call.IsUrgent, ending.Token);
                call.MayShare = answer != Answer.LeftOut;
            }
            if (answer is null || (answer == Answer.LeftOut && !call.IsWrite))
            {
                using var request = call.ToRequest(endpoint, limit, repeatsFor);
                using var response = await _http.SendAsync(
                    request,
                    HttpCompletionOption.ResponseHeadersRead,
                    ending.Token
                );
                answer = call.RentsBody
                    ? await Answer.RentAsync(response, ending.Token)
                    : await Answer.ReadAsync(response, ending.Token);
                if (call.AcceptsRows && answer.Failure is null)
                {
                    answer = answer.OpenRows(endpoint);
                    call.HadDamagedRows |= answer.Failure is not null;
                }
            }
            answer = Note(endpoint, answer);
            if (call.Session is { } session)
                answer.Advance(session);
            return answer;
        }
        catch (Exception exception) when (IsNoAnswer(exception, cancellationToken))
        {
            ThrowIfDisposed();
            return Note(endpoint, new Answer(Explain(endpoint, exception)));
        }
        finally
        {
            bundler?.Leave();
        }

        static void Cancel(object? source) => ((CancellationTokenSource)source!).Cancel();
    }

    /// <summary>Opens a stream of events, which can last for days, in one attempt.</summary>
    /// <returns>The stream; or why there is none now.</returns>
    /// <exception cref="GrainDbException">The request was refused.</exception>
    public async Task<(EventStream? Stream, Failure? Failure)> OpenAsync(Call call, CancellationToken cancellationToken)
    {
        var limit = await WaitForAddressesAsync(Timeout, cancellationToken);
        var endpoint = Choose();
        using var late = new CancellationTokenSource(limit + Grace, _time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, late.Token, Disposed);
        Answer answer;
        try
        {
            using var request = call.ToRequest(endpoint, limit);
            var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ending.Token);
            if (response.StatusCode == HttpStatusCode.OK)
            {
                _endpoints.Succeeded(endpoint);
                return (
                    new EventStream(
                        this,
                        endpoint,
                        response,
                        await response.Content.ReadAsStreamAsync(cancellationToken),
                        cancellationToken
                    ),
                    null
                );
            }

            using (response)
                answer = await Answer.ReadAsync(response, ending.Token);
        }
        catch (Exception exception) when (IsNoAnswer(exception, cancellationToken))
        {
            ThrowIfDisposed();
            answer = new Answer(Explain(endpoint, exception));
        }

        answer = Note(endpoint, answer);
        return RetryRules.MayRepeat(answer.Failure!, call.IsInTransaction)
            ? (null, answer.Failure)
            : throw new GrainDbException(answer.Failure!);
    }

    /// <summary>Notes that a stream ended. Its node stops or is gone, so another one should continue it.</summary>
    public Failure NoteEnd(EventStream stream)
    {
        NoteFailure(stream.Endpoint);
        return Failure.Unanswered($"{stream.Endpoint} ended the stream.");
    }

    public void Dispose()
    {
        _disposed.Cancel();
        _http.Dispose();
        foreach (var endpoint in _endpoints.All)
            endpoint.Bundler?.Dispose();
    }

    /// <summary>
    /// Whether an exception means that the whole answer did not come. The caller's own cancellation is something else.
    /// </summary>
    public static bool IsNoAnswer(Exception exception, CancellationToken cancellationToken) =>
        exception is HttpRequestException or IOException or SocketException
        || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested);

    private Endpoints.Endpoint ChooseFirst(Call call, Endpoints.Endpoint? leader) =>
        call.Preferred is { Rest.Ticks: 0 } preferred ? preferred : Choose(leader);

    private Endpoints.Endpoint Choose(Endpoints.Endpoint? leader = null, IncrementRoute? route = null)
    {
        _ = _resolver?.RefreshIfDue();
        if (_endpoints.Count > 1)
            _ = _probe?.MeasureIfDueAsync();
        return _endpoints.Choose(leader, route);
    }

    /// <summary>Sends a GET whose answer does not show that the endpoint works; null without an answer.</summary>
    private async Task<Answer?> AskQuietlyAsync(Endpoints.Endpoint endpoint, string path)
    {
        using var late = new CancellationTokenSource(Leaders.ShortestInterval, _time);
        try
        {
            using var request = endpoint.CreateRequest(HttpMethod.Get, path);
            using var response = await _http.SendAsync(request, late.Token);
            return await Answer.ReadAsync(response, late.Token);
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException || IsNoAnswer(exception, CancellationToken.None))
        {
            return null;
        }
    }

    private Answer Note(Endpoints.Endpoint endpoint, Answer answer)
    {
        if (answer.Failure is not { IsOfEndpoint: true } failure)
        {
            _endpoints.Succeeded(endpoint);
            return answer;
        }

        NoteFailure(endpoint);
        endpoint.IsUntrusted = failure.Code == Failure.UntrustedCertificate;

        // Another endpoint may have a good certificate. If none has, waiting does not help.
        return _endpoints.AreAllUntrusted ? answer.With(failure with { IsTemporary = false }) : answer;
    }

    private void NoteFailure(Endpoints.Endpoint endpoint)
    {
        _endpoints.Failed(endpoint);
        _resolver?.NoteFailure();
    }

    /// <remarks>
    /// A connection that did not come about proves that nothing was sent only because the handler never repeats a write
    /// (<see cref="Call.ToRequest"/>).
    /// </remarks>
    private static Failure Explain(Endpoints.Endpoint endpoint, Exception exception) =>
        exception switch
        {
            // SslStream wraps what the check of a certificate throws.
            HttpRequestException when exception.GetBaseException() is UntrustedCertificateException refused =>
                Failure.Untrusted($"The certificate of {endpoint} is not trusted. {refused.Message}"),
            HttpRequestException
            {
                HttpRequestError: HttpRequestError.ConnectionError
                    or HttpRequestError.NameResolutionError
                    or HttpRequestError.SecureConnectionError
            } => Failure.Unreachable($"{endpoint} cannot be reached: {WithCause(exception)}"),
            OperationCanceledException { InnerException: TimeoutException { InnerException: SocketException cause } } =>
                Failure.Unreachable($"{endpoint} cannot be reached: {cause.Message}"),
            OperationCanceledException { InnerException: TimeoutException } => Failure.Unreachable(
                $"{endpoint} does not accept connections."
            ),
            OperationCanceledException => Failure.Unanswered($"{endpoint} did not respond in time."),
            _ => Failure.Unanswered($"The connection to {endpoint} broke before the response: {WithCause(exception)}"),
        };

    /// <summary>The outer message of a failed handshake or a broken connection does not say why.</summary>
    private static string WithCause(Exception exception)
    {
        var (outer, cause) = (exception.Message, exception.GetBaseException().Message);
        return outer.Contains(cause, StringComparison.Ordinal)
            ? outer
            : $"{outer.Replace(", see inner exception", "", StringComparison.Ordinal).TrimEnd('.')}: {cause}";
    }
}
