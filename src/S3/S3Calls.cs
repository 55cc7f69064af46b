using System.Net;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>Configures the AWS SDK, and knows the errors of S3.</summary>
internal sealed class S3Calls(BucketAddress address, AWSCredentials? credentials, WholeAnswers http)
    : BucketCalls<IAmazonS3>(address, () => Connect(address, credentials, http))
{
    public static bool IsNotImplemented(AmazonServiceException refusal) =>
        refusal is { ErrorCode: "NotImplemented" } or { StatusCode: HttpStatusCode.NotImplemented };

    protected override StoreRefusal? RefusalOf(Exception exception)
    {
        if (exception is not AmazonServiceException { StatusCode: >= HttpStatusCode.OK, ErrorCode: var code } answer)
            return null;
        var refusal = new StoreRefusal(answer.StatusCode, code, MeaningOf(code));
        return code switch
        {
            "NoSuchKey" or "NoSuchUpload" => refusal with { IsMissingObject = true },
            "InvalidObjectState" => refusal with { IsArchived = true },
            "SlowDown" => refusal with { MayPass = true, IsThrottling = true },
            "RequestTimeout" or "InternalError" => refusal with { MayPass = true },
            "NotImplemented" => refusal with { MayPass = false },

            // The answer began well, and may have broken off while the SDK read it.
            _ when answer.StatusCode < HttpStatusCode.MultipleChoices => refusal with
            {
                MayPass = answer.InnerException is { } inner && MayPass(inner),
            },
            _ => refusal,
        };
    }

    protected override string? AdviceFor(Exception exception) =>
        exception switch
        {
            AmazonClientException when exception.Message.Contains("credentials", StringComparison.OrdinalIgnoreCase) =>
                "the AWS SDK finds no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give it a role",
            AmazonClientException when exception.Message.Contains("region", StringComparison.OrdinalIgnoreCase) =>
                "the AWS SDK finds no region; set S3Region",
            _ => null,
        };

    protected override string ExplainUnknown(string type) =>
        $"the AWS SDK failed with {type}; check that the endpoint serves S3";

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

    private string? MeaningOf(string? code) =>
        code switch
        {
            "NoSuchBucket" => $"there is no bucket '{Bucket}'",
            "InvalidAccessKeyId" => "the store does not know the access key; check AWS_ACCESS_KEY_ID",
            "SignatureDoesNotMatch" => "the secret key is wrong; check AWS_SECRET_ACCESS_KEY",
            "AccessDenied" =>
                "access is denied; check the keys and their permissions, and whether the bucket demands S3Encryption",
            "PermanentRedirect" or "AuthorizationHeaderMalformed" => "the bucket is in another region; check S3Region",
            "InvalidObjectState" => "the object is in an archive tier; rehydrate it first, with S3's RestoreObject",
            "RequestTimeTooSkewed" => "the clocks of this machine and the store differ too much",
            "SecondLevelDomainForbidden" or "PathStyleDomainForbidden" =>
                "the store needs the bucket in its host name; write S3Endpoint as https://{bucket}.HOST",
            not null when code.StartsWith("KMS.", StringComparison.Ordinal) =>
                "KMS cannot use the key; check S3Encryption, and that the key is enabled in the bucket's region",
            _ => null,
        };
}
