using System.Text;
using Amazon.Runtime;
using Amazon.S3;
using Xunit;

namespace GrainDb.Silo.Tests.Servers;

/// <summary>SeaweedFS with one bucket and one key, behind a relay. <c>.ci/long backups</c> installs it.</summary>
internal sealed class S3Server(int seed) : ServerProcess
{
    public const string Bucket = "bucket";
    public const string KeyId = "TESTKEYID";

    private const string Variable = "GRAINDB_TESTS_WEED";

    public S3Relay Relay => field ??= new(Direct, seed);

    public string Endpoint => Relay.TlsEndpoint;

    /// <summary>Only for what a test itself prepares and checks.</summary>
    private string Direct => $"http://127.0.0.1:{Port}";

    /// <summary>With these, a process asks no other address for its keys.</summary>
    public Dictionary<string, string> Variables =>
        new()
        {
            ["AWS_ACCESS_KEY_ID"] = KeyId,
            ["AWS_SECRET_ACCESS_KEY"] = Password,
            ["AWS_SESSION_TOKEN"] = "",
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            ["GrainDb__S3Endpoint"] = Endpoint,
            ["SSL_CERT_FILE"] = Directory["store.pem"],
        };

    protected override int EndSignal => 9;

    public static async Task<S3Server> StartAsync(int seed)
    {
        var program = Environment.GetEnvironmentVariable(Variable);
        Assert.SkipWhen(program is null, $"needs the program weed of SeaweedFS in {Variable}");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        var server = new S3Server(seed);
        try
        {
            await server.StartAsync(server.ConnectAsync, program, server.Prepare());
            await server.Relay.StartAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public AmazonS3Client NewClient() =>
        new(
            new BasicAWSCredentials(KeyId, Password),
            new AmazonS3Config
            {
                ServiceURL = Direct,
                ForcePathStyle = true,
                AuthenticationRegion = "us-east-1",
                MaxErrorRetry = 0,
            }
        );

    /// <summary>The keys of the uploads that are neither completed nor aborted.</summary>
    public async Task<List<string>> UploadsAsync()
    {
        using var client = NewClient();
        return (await client.ListMultipartUploadsAsync(Bucket)).MultipartUploads?.ConvertAll(upload => upload.Key)
            ?? [];
    }

    public override async ValueTask DisposeAsync()
    {
        await Relay.DisposeAsync();
        await base.DisposeAsync();
    }

    public Task PutAsync(string key, string content) => PutAsync(key, Encoding.UTF8.GetBytes(content));

    public async Task PutAsync(string key, byte[] content)
    {
        using var client = NewClient();
        await client.PutObjectAsync(
            new()
            {
                BucketName = Bucket,
                Key = key,
                InputStream = new MemoryStream(content),
                UseChunkEncoding = false,
            }
        );
    }

    /// <summary>Its port still takes connections, and nothing answers.</summary>
    public void Pause() => Signal(OperatingSystem.IsMacOS() ? 17 : 19);

    public void Resume() => Signal(OperatingSystem.IsMacOS() ? 19 : 18);

    private string[] Prepare()
    {
        File.WriteAllText(
            Directory["s3.json"],
            $$"""
            {"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
              "credentials": [{"accessKey": "{{KeyId}}", "secretKey": "{{Password}}"}]}]}
            """
        );
        File.WriteAllText(Directory["store.pem"], Relay.CertificatePem);
        var ports = "master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc s3.port.grpc";
        return
        [
            "-logtostderr",
            "server",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
            "-master.telemetry=false",
            "-master.electionTimeout=1s",
            "-volume.max=32",
            "-volume.minFreeSpace=0",
            "-s3",
            "-s3.domainName=localhost",
            "-s3.port.iceberg=0",
            $"-s3.port={Port}",
            $"-s3.config={Directory["s3.json"]}",
            $"-s3.localSocket={Directory["s3.sock"]}",
            $"-filer.localSocket={Directory["filer.sock"]}",
            $"-dir={Directory.Path}",
            .. ports.Split(' ').Select(name => $"-{name}={TestPorts.Take()}"),
        ];
    }

    private async Task ConnectAsync()
    {
        using var client = NewClient();
        if ((await client.ListBucketsAsync()).Buckets is null or [])
            await client.PutBucketAsync(Bucket);
        await PutAsync("ready", "yes");
    }
}
