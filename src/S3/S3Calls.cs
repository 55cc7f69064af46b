using System.Net;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>
/// Calls one bucket, within time limits, and words its failures. The texts of the store and the SDK can repeat a key,
/// so no exception of theirs gets out. Blocks.
/// </summary>
internal sealed class S3Calls(BucketAddress address, AWSCredentials? credentials) : IDisposable
{
    /// <summary>The SDK's own time limit ends with the headers of an answer.</summary>
    public static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The SDK repeats after throttling, a 5xx or a failed connection, but not after a broken body.</summary>
    private const int MaxAttempts = 2;

    private readonly Lazy<AmazonS3Client> _client = new(
        () => Connect(address, credentials),
        LazyThreadSafetyMode.PublicationOnly
    );
    private volatile bool _isDisposed;

    public string Bucket => address.Bucket;

    /// <summary>Allows one more second for each MiB.</summary>
    public static TimeSpan TimeoutFor(long bytes) => UsualTimeout + TimeSpan.FromSeconds(bytes >> 20);

    /// <summary>Makes a call that is harmless to repeat. <paramref name="action"/> follows the word "cannot".</summary>
    public T Run<T>(string action, TimeSpan timeout, Func<IAmazonS3, CancellationToken, Task<T>> call)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var limit = new CancellationTokenSource(timeout);
            try
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                var token = limit.Token;
                return Task.Run(() => call(_client.Value, token), token).WaitAsync(token).GetAwaiter().GetResult();
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                if (attempt == MaxAttempts || exception is not (OperationCanceledException or IOException))
                    throw Translate(exception, $"{address}: cannot {action}: {Explain(exception, timeout)}");
            }
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        if (_client.IsValueCreated)
            _client.Value.Dispose();
    }

    private static AmazonS3Client Connect(BucketAddress address, AWSCredentials? credentials)
    {
        // Many other stores refuse the SDK's trailing checksums. Parts have Content-MD5, and backups their own checks.
        var config = new AmazonS3Config
        {
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (address.Endpoint is not null)
        {
            (config.ServiceURL, config.ForcePathStyle) = (address.Endpoint, true);
            config.AuthenticationRegion = address.Region
                ?? Environment.GetEnvironmentVariable("AWS_REGION")
                ?? "us-east-1";
        }
        else if (address.Region is not null)
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(address.Region);
        return credentials is null ? new(config) : new(credentials, config);
    }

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
            "PreconditionFailed" => "another backup has taken the name",
            { Length: <= 64 } code when code.All(char.IsAsciiLetter) =>
                $"the store answers {(int)refusal.StatusCode} {code}",
            _ => $"the store answers {(int)refusal.StatusCode}",
        };
}
