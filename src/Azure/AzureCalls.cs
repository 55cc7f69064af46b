using System.Net;
using System.Xml;
using Azure;
using Azure.Identity;
using Azure.Storage.Blobs;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.Azure;

/// <summary>Knows the errors of Blob Storage and of its SDK.</summary>
internal sealed class AzureCalls(BucketAddress address, Func<BlobContainerClient> connect)
    : BucketCalls<BlobContainerClient>(address, connect)
{
    public string? Account
    {
        get
        {
            try
            {
                return Client.AccountName is { Length: > 0 } name ? name : null;
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                return null; // each call says why there is no client
            }
        }
    }

    /// <summary>Production and staging often have containers of the same name.</summary>
    protected override string Place => Account is { } account ? $"{base.Place} in account {account}" : base.Place;

    /// <summary>The SDK reports a broken connection with the same exception, and the status 0.</summary>
    protected override StoreRefusal? RefusalOf(Exception exception) =>
        exception is RequestFailedException { Status: > 0, ErrorCode: var code } answer
            ? new((HttpStatusCode)answer.Status, code, MeaningOf(code))
            {
                IsMissingObject = code is "BlobNotFound",
                IsArchived = code is "BlobArchived",
                IsThrottling = code is "ServerBusy" or "OperationTimedOut",
            }
            : null;

    /// <summary>
    /// If an error calls itself XML and has no body, as a 503 for a HEAD can, the SDK fails on parsing it, and loses
    /// the status.
    /// </summary>
    protected override bool MayPass(Exception exception) => exception is XmlException || base.MayPass(exception);

    protected override string? AdviceFor(Exception exception) =>
        exception switch
        {
            AzureLoginException => exception.Message,
            AuthenticationFailedException =>
                "the identity gets no token; check that the machine or the pod has one, and AZURE_CLIENT_ID",
            _ => null,
        };

    protected override string ExplainUnknown(string type) =>
        $"the Azure SDK failed with {type}; check that the endpoint serves Blob Storage";

    private string? MeaningOf(string? code) =>
        code switch
        {
            "ContainerNotFound" => $"there is no container '{Bucket}'",
            "AuthenticationFailed" or "InvalidAuthenticationInfo" or "NoAuthenticationInformation" =>
                $"the store does not accept the credentials; check {AzureLogin.ConnectionStringVariable} "
                    + "or the identity, and the clock of this machine",
            "AuthorizationFailure" => "access is denied; check the credentials, and the account's network rules",
            "AuthorizationPermissionMismatch" =>
                "access is denied; an identity needs the role Storage Blob Data Contributor, "
                    + "and a signature the permissions rwdl",
            "KeyBasedAuthenticationNotPermitted" =>
                $"the account takes no keys; use an identity, with {AzureLogin.AccountVariable}",
            "BlobArchived" => "the blob is in the archive tier; rehydrate it first",
            "SnapshotsPresent" => "the blob has snapshots, which GrainDb never deletes; delete them yourself",
            "ConditionNotMet" => "the blob has changed since its manifest was read",
            _ => null,
        };
}
