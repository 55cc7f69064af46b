using System.Text;
using System.Text.RegularExpressions;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using GrainDb.Backups.Azure;
using GrainDb.Engine.Backups;

namespace GrainDb.Silo.Tests.Servers;

/// <summary>
/// Azurite, Microsoft's emulator of Azure Blob Storage. <c>.ci/long azure</c> installs it. Every client gets a
/// connection string, so the SDK asks no other address.
/// </summary>
internal sealed class AzuriteServer(int seed) : BucketServer(seed)
{
    private const string Account = "graindb";
    private const string Variable = "GRAINDB_TESTS_AZURITE";

    public static bool IsChosen => Environment.GetEnvironmentVariable(Variable) is not null;

    public override string Scheme => "azure://";

    public override string NamedAs => $"{Place} in account {Account}";

    public override string BucketWord => "container";

    public override string Secrets => Regex.Escape(KeyOf(Password));

    public override Dictionary<string, string> Variables =>
        new(base.Variables) { [AzureLogin.ConnectionStringVariable] = ConnectionStringOf(Endpoint) };

    public static async Task<AzuriteServer> StartAsync(int seed)
    {
        Assert.SkipUnless(IsChosen, $"needs the program azurite-blob in {Variable}");
        var server = new AzuriteServer(seed);
        await server.RunBehindRelayAsync(
            () => server.NewClient().CreateIfNotExistsAsync(),
            "env",
            $"AZURITE_ACCOUNTS={Account}:{KeyOf(Password)}",
            Environment.GetEnvironmentVariable(Variable)!,
            "--disableTelemetry",
            "--skipApiVersionCheck", // a silo's own client asks for the newest version that the SDK knows
            "--silent",
            "--blobHost=127.0.0.1",
            $"--blobPort={server.Port}",
            $"--location={server.Directory.Path}"
        );
        return server;
    }

    public static string KeyOf(string password) => Convert.ToBase64String(Encoding.UTF8.GetBytes(password));

    public static string ConnectionStringOf(string endpoint, string password = Password) =>
        $"AccountName={Account};AccountKey={KeyOf(password)};BlobEndpoint={endpoint}/{Account}";

    public static AzureStore OpenWith(string connectionString, string container = Bucket) =>
        new(BucketAddress.Parse($"azure://{container}/shop", endpoint: null, region: null), () =>
            new AzureLogin.ConnectionString(connectionString).Connect(container)
        );

    public override IBucketStore Open(string? endpoint = null, string bucket = Bucket) =>
        OpenWith(ConnectionStringOf(endpoint ?? Relay.Endpoint), bucket);

    public BlobContainerClient NewClient(string container = Bucket) =>
        new(ConnectionStringOf(Direct), container, new() { Retry = { MaxRetries = 0 } });

    public override Task CreateBucketAsync(string name) => NewClient(name).CreateAsync();

    public override Task PutAsync(string key, byte[] content) =>
        NewClient().GetBlobClient(key).UploadAsync(new BinaryData(content), overwrite: true);

    public override async Task<long> LengthOfAsync(string key) =>
        (await NewClient().GetBlobClient(key).GetPropertiesAsync()).Value.ContentLength;

    public override async Task<List<string>> UploadsAsync()
    {
        var all = await NamesAsync(BlobStates.Uncommitted);
        return [.. all.Except(await NamesAsync(BlobStates.None))];

        ValueTask<List<string>> NamesAsync(BlobStates states) =>
            NewClient()
                .GetBlobsAsync(BlobTraits.None, states, "", CancellationToken.None)
                .Select(blob => blob.Name)
                .ToListAsync();
    }
}
