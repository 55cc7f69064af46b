using Azure.Storage.Blobs;
using GrainDb.Backups.Azure;
using GrainDb.Engine.Backups;
using GrainDb.Silo.Tests.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Silo.Tests.Configuration;

/// <summary>No test signs in with an identity, because that would ask the machine's metadata service.</summary>
public sealed class AzureSettingsTests
{
    private const string Account = "AZURE_STORAGE_ACCOUNT=shop1";

    [Fact]
    public void A_connection_string_comes_before_an_identity() =>
        Assert.IsType<AzureLogin.ConnectionString>(LoginOf(Account, "AZURE_STORAGE_CONNECTION_STRING=any"));

    [Fact]
    public void A_pod_with_a_token_file_uses_its_workload_identity() =>
        Assert.Equal(
            new Uri("https://shop1.blob.core.windows.net"),
            Assert.IsType<AzureLogin.WorkloadIdentity>(LoginOf(Account, "AZURE_FEDERATED_TOKEN_FILE=token")).Service
        );

    [Theory]
    [InlineData("", null)]
    [InlineData("7", "7")]
    public void Otherwise_the_client_id_chooses_the_managed_identity(string given, string? expected) =>
        Assert.Equal(
            expected,
            Assert.IsType<AzureLogin.ManagedIdentity>(LoginOf(Account, $"AZURE_CLIENT_ID={given}")).ClientId
        );

    [Theory]
    [InlineData("AZURE_STORAGE_CONNECTION_STRING=", "no storage account is named")]
    [InlineData("AZURE_STORAGE_ACCOUNT=hush.example/", "must be the name of an account")]
    [InlineData("AZURE_STORAGE_ACCOUNT=AccountKey=hush", "must be the name of an account")]
    public void A_missing_or_wrong_account_is_named_without_its_value(string variable, string reason)
    {
        var refusal = Assert.Throws<AzureLoginException>(() => LoginOf(variable));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotMatch("hush", refusal.Message);
    }

    [Fact]
    public void The_client_of_a_silo_must_have_the_container_of_the_address()
    {
        var client = new BlobContainerClient(
            AzuriteServer.ConnectionStringOf($"http://127.0.0.1:{TestPorts.Take()}"),
            "live"
        );
        using var services = new ServiceCollection().AddGrainDbAzureBackups(client).BuildServiceProvider();
        var open = services.GetRequiredService<BucketOpener>().Open;

        using var store = open(BucketAddress.Parse("azure://live/shop", null, null));
        Assert.Equal("graindb", store.Account);
        var refusal = Assert.Throws<InvalidOperationException>(() =>
            open(BucketAddress.Parse("azure://staging/shop", null, null))
        );
        Assert.Matches("azure://staging/shop.*'live'", refusal.Message);
    }

    private static AzureLogin LoginOf(params string[] variables) =>
        AzureLogin.Of(
            variables
                .Select(pair => pair.Split('=', 2))
                .ToDictionary(pair => pair[0], pair => pair[1])
                .GetValueOrDefault
        );
}
