using System.Net;
using System.Security.Authentication;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Time;

namespace GrainDb.Backups.S3;

/// <summary>
/// Calls one bucket, within time limits, and words its failures. The texts of the store and the SDK can repeat a key,
/// so no exception of theirs gets out. Blocks.
/// </summary>
internal sealed class S3Calls(BucketAddress address, AWSCredentials? credentials, WholeAnswers http) : IDisposable
{
    /// <summary>The SDK's own time limit ends with the headers of an answer.</summary>
    public static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long a call is repeated, at least once: as long as a job waits for a range.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>The same for a call that a job can do without, and for an address that has never answered.</summary>
    private static readonly TimeSpan BriefPatience = TimeSpan.FromSeconds(2);

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(4));

    private readonly Lazy<AmazonS3Client> _client = new(
        () => Connect(address, credentials, http),
        LazyThreadSafetyMode.PublicationOnly
    );
    private volatile bool _isDisposed;
    private volatile bool _hasAnswered;

    public string Bucket => address.Bucket;

    /// <summary>Allows one more second for each MiB.</summary>
    public static TimeSpan TimeoutFor(long bytes) => UsualTimeout + TimeSpan.FromSeconds(bytes >> 20);

    /// <summary>Makes a call that is harmless to repeat. <paramref name="action"/> follows the word "cannot".</summary>
    public T Run<T>(
        string action,
        TimeSpan timeout,
        Func<IAmazonS3, CancellationToken, Task<T>> call,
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
                var answer = Task.Run(() => call(_client.Value, token), token)
                    .WaitAsync(token)
                    .GetAwaiter()
                    .GetResult();
                _hasAnswered = true;
                return answer;
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                if (exception is AmazonServiceException { StatusCode: >= HttpStatusCode.OK })
                    _hasAnswered = true;
                var isThrottled =
                    exception
                    is AmazonServiceException { ErrorCode: "SlowDown" }
                        or AmazonServiceException { StatusCode: HttpStatusCode.TooManyRequests };
                var patience = (isBrief && !isThrottled) || !_hasAnswered ? BriefPatience : Patience;
                if (!MayPass(exception) || (attempt > 1 && TimeProvider.System.GetElapsedTime(began) >= patience))
                    throw Translate(exception, $"{address}: cannot {action}: {Explain(exception, timeout)}");
            }

            // The pool replaces a thread that waits for a task, but not one that sleeps.
            Task.Delay(Pauses.After(attempt, Random.Shared.NextDouble()), CancellationToken.None)
                .GetAwaiter()
                .GetResult();
        }
    }

    public static bool IsNotImplemented(AmazonServiceException refusal) =>
        refusal is { ErrorCode: "NotImplemented" } or { StatusCode: HttpStatusCode.NotImplemented };

    public void Dispose()
    {
        _isDisposed = true;
        if (_client.IsValueCreated)
            _client.Value.Dispose();
    }

    private static AmazonS3Client Connect(BucketAddress address, AWSCredentials? credentials, WholeAnswers http)
    {
        // Many other stores refuse the SDK's trailing checksums. Parts have Content-MD5, and backups their own checks.
        var config = new AmazonS3Config
        {
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            HttpClientFactory = http,
            MaxErrorRetry = 1, // with it, the SDK corrects its region or its clock
        };
        if (address.Endpoint is not null)
        {
            (config.ServiceURL, config.ForcePathStyle) = (address.ServiceUrl, !address.HasBucketInHost);
            config.AuthenticationRegion = address.Region
                ?? Environment.GetEnvironmentVariable("AWS_REGION")
                ?? "us-east-1";
        }
        else if (address.Region is not null)
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(address.Region);
        return credentials is null ? new(config) : new(credentials, config);
    }

    private static bool MayPass(Exception exception) =>
        exception switch
        {
            AmazonServiceException { ErrorCode: "RequestTimeout" or "SlowDown" or "InternalError" } => true,
            AmazonServiceException { StatusCode: >= HttpStatusCode.MultipleChoices } refusal => !IsNotImplemented(
                refusal
            )
                && refusal.StatusCode
                    is >= HttpStatusCode.InternalServerError
                        or HttpStatusCode.TooManyRequests
                        or HttpStatusCode.RequestTimeout,
            HttpRequestException { InnerException: AuthenticationException } => false,
            OperationCanceledException or TimeoutException or HttpRequestException or IOException => true,
            _ => exception.InnerException is { } inner && MayPass(inner),
        };

    private static Exception Translate(Exception exception, string message) =>
        exception switch
        {
            AmazonServiceException { ErrorCode: "NoSuchKey" or "NoSuchUpload" } => new FileNotFoundException(message),
            AmazonServiceException { StatusCode: HttpStatusCode.Forbidden } => new UnauthorizedAccessException(message),
            _ => new BackupStoreException(message),
        };

    private string Explain(Exception exception, TimeSpan timeout) =>
        exception switch
        {
            AmazonServiceException { StatusCode: >= HttpStatusCode.OK } refusal => Explain(refusal),
            OperationCanceledException or TimeoutException => $"no answer within {timeout.TotalSeconds} s",
            HttpRequestException { InnerException: AuthenticationException tls } =>
                $"TLS failed; for a private authority, set SSL_CERT_FILE: {tls.Message}",
            HttpRequestException or IOException => $"the connection failed: {exception.GetBaseException().Message}",
            AmazonClientException when exception.Message.Contains("credentials", StringComparison.OrdinalIgnoreCase) =>
                "the AWS SDK finds no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give it a role",
            AmazonClientException when exception.Message.Contains("region", StringComparison.OrdinalIgnoreCase) =>
                "the AWS SDK finds no region; set S3Region",
            { InnerException: { } inner } => Explain(inner, timeout),
            _ => $"the AWS SDK failed with {exception.GetType().Name}; check that the endpoint serves S3",
        };

    private string Explain(AmazonServiceException refusal) =>
        refusal.ErrorCode switch
        {
            "NoSuchBucket" => $"there is no bucket '{Bucket}'",
            "InvalidAccessKeyId" => "the store does not know the access key; check AWS_ACCESS_KEY_ID",
            "SignatureDoesNotMatch" => "the secret key is wrong; check AWS_SECRET_ACCESS_KEY",
            "AccessDenied" => "access is denied; check the keys and their permissions",
            "PermanentRedirect" or "AuthorizationHeaderMalformed" => "the bucket is in another region; check S3Region",
            "RequestTimeTooSkewed" => "the clocks of this machine and the store differ too much",
            "SecondLevelDomainForbidden" or "PathStyleDomainForbidden" =>
                "the store needs the bucket in its host name; write S3Endpoint as https://{bucket}.HOST",
            "PreconditionFailed" => "another backup has taken the name",
            { Length: <= 64 } code when code.All(char.IsAsciiLetter) =>
                $"the store answers {(int)refusal.StatusCode} {code}",
            _ => $"the store answers {(int)refusal.StatusCode}",
        };
}
