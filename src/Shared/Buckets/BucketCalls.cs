using System.Net;
using System.Security.Authentication;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Time;

namespace GrainDb.Backups;

/// <summary>
/// Calls one bucket, within time limits, and words its failures. The texts of a store and of its SDK can repeat a key,
/// so no exception of theirs gets out. Blocks.
/// </summary>
/// <typeparam name="TClient">The client of the store's SDK.</typeparam>
/// <param name="address">The place, for messages.</param>
/// <param name="connect">Runs at the first call, and again at the next one if it has failed.</param>
internal abstract class BucketCalls<TClient>(BucketAddress address, Func<TClient> connect) : IDisposable
{
    private readonly Lazy<TClient> _client = new(connect, LazyThreadSafetyMode.PublicationOnly);
    private volatile bool _isDisposed;
    private volatile bool _hasAnswered;

    public string Bucket => address.Bucket;

    /// <summary>How messages name the place.</summary>
    protected virtual string Place => $"{address}";

    protected TClient Client => _client.Value;

    /// <summary>Makes a call that is harmless to repeat. <paramref name="action"/> follows the word "cannot".</summary>
    public T Run<T>(
        string action,
        TimeSpan timeout,
        Func<TClient, CancellationToken, Task<T>> call,
        bool isBrief = false
    )
    {
        var began = TimeProvider.System.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            using var limit = new CancellationTokenSource(timeout);
            try
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                var token = limit.Token;
                var answer = Task.Run(() => call(Client, token), token).WaitAsync(token).GetAwaiter().GetResult();
                _hasAnswered = true;
                return answer;
            }
            catch (Exception thrown) when (thrown is not OutOfMemoryException)
            {
                // A client that repeats calls by itself reports all its attempts.
                var exception = thrown is AggregateException { InnerExceptions: [.., var last] } ? last : thrown;
                var refusal = RefusalOf(exception);
                if (refusal is not null)
                    _hasAnswered = true;
                var isPatient = _hasAnswered && (!isBrief || refusal?.IsThrottling == true);
                var patience = isPatient ? BucketTimes.Patience : BucketTimes.BriefPatience;
                if (!MayPass(exception) || (attempt > 1 && TimeProvider.System.GetElapsedTime(began) >= patience))
                    throw Translate(refusal, $"{Place}: cannot {action}: {Explain(exception, timeout)}");
            }

            // The pool replaces a thread that waits for a task, but not one that sleeps.
            Task.Delay(BucketTimes.Pauses.After(attempt, Random.Shared.NextDouble()), CancellationToken.None)
                .GetAwaiter()
                .GetResult();
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        if (_client.IsValueCreated)
            (_client.Value as IDisposable)?.Dispose();
    }

    /// <summary>The store's answer in an exception of the SDK; null if the exception is no answer.</summary>
    protected abstract StoreRefusal? RefusalOf(Exception exception);

    /// <summary>What to do about a failure of the SDK itself, such as missing credentials; null for another.</summary>
    protected abstract string? AdviceFor(Exception exception);

    /// <summary>Words a failure of which only the type may be shown.</summary>
    protected abstract string ExplainUnknown(string type);

    /// <summary>Whether the same call may succeed later.</summary>
    protected virtual bool MayPass(Exception exception) =>
        RefusalOf(exception)?.MayPass
        ?? exception switch
        {
            HttpRequestException { InnerException: AuthenticationException } => false,
            OperationCanceledException or TimeoutException or HttpRequestException or IOException => true,
            _ => exception.InnerException is { } inner && MayPass(inner),
        };

    private static Exception Translate(StoreRefusal? refusal, string message) =>
        refusal switch
        {
            { IsMissingObject: true } => new FileNotFoundException(message),
            { IsArchived: true } => new BackupArchivedException(message),
            { Status: HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized } => new UnauthorizedAccessException(
                message
            ),
            _ => new BackupStoreException(message),
        };

    private string Explain(Exception exception, TimeSpan timeout) =>
        AdviceFor(exception)
        ?? RefusalOf(exception)?.Explanation
        ?? exception switch
        {
            OperationCanceledException or TimeoutException => $"no response within {timeout.TotalSeconds} s",
            HttpRequestException { InnerException: AuthenticationException tls } =>
                $"TLS failed; for a private authority, set SSL_CERT_FILE: {tls.Message}",
            HttpRequestException or IOException => $"the connection failed: {exception.GetBaseException().Message}",
            { InnerException: { } inner } => Explain(inner, timeout),
            _ => ExplainUnknown(exception.GetType().Name),
        };
}

/// <summary>How long the calls to a bucket may take, and for how long they are repeated.</summary>
internal static class BucketTimes
{
    /// <summary>An SDK's own time limit ends with the headers of an answer, or begins anew with each piece.</summary>
    public static readonly TimeSpan Usual = TimeSpan.FromSeconds(30);

    /// <summary>A store may copy all parts of an upload before it answers.</summary>
    public static readonly TimeSpan Completion = TimeSpan.FromMinutes(2);

    /// <summary>How long a call is repeated, at least once: as long as a job waits for a range.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>The same for a call that a job can do without, and for an address that has never answered.</summary>
    public static readonly TimeSpan BriefPatience = TimeSpan.FromSeconds(2);

    public static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(4));

    /// <summary>Allows one more second for each MiB.</summary>
    public static TimeSpan For(long bytes) => Usual + TimeSpan.FromSeconds(bytes >> 20);
}
