using System.Net;
using System.Net.Sockets;
using Amazon.Runtime;
using Amazon.S3;
using GrainDb.Backups.S3;
using GrainDb.Engine.Backups;

namespace GrainDb.Silo.Tests.Servers;

/// <summary>SeaweedFS, which has the API of S3. <c>.ci/long backups</c> installs it.</summary>
internal sealed class S3Server(int seed) : BucketServer(seed)
{
    public const string KeyId = "TESTKEYID";

    private const string Variable = "GRAINDB_TESTS_WEED";

    public override string Scheme => "s3://";

    public override string NamedAs => $"{Place} at {Endpoint}";

    public override string BucketWord => "bucket";

    public override string Secrets => $"{KeyId}|{Password}";

    public override Dictionary<string, string> Variables =>
        new(base.Variables)
        {
            ["AWS_ACCESS_KEY_ID"] = KeyId,
            ["AWS_SECRET_ACCESS_KEY"] = Password,
            ["AWS_SESSION_TOKEN"] = "",
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            ["GrainDb__S3Endpoint"] = Endpoint,
        };

    public static async Task<S3Server> StartAsync(int seed)
    {
        var program = Environment.GetEnvironmentVariable(Variable);
        Assert.SkipWhen(program is null, $"needs the program weed of SeaweedFS in {Variable}");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        var server = new S3Server(seed);
        await server.RunBehindRelayAsync(server.CreateFirstBucketAsync, program, server.Prepare());
        return server;
    }

    public static S3Store OpenWith(
        string endpoint,
        string bucket = Bucket,
        string id = KeyId,
        string secret = Password,
        string? encryption = null
    ) =>
        new(
            BucketAddress.Parse($"s3://{bucket}/shop", endpoint, "us-east-1", encryption),
            new BasicAWSCredentials(id, secret),
            StayOnLoopback
        );

    public override IBucketStore Open(string? endpoint = null, string bucket = Bucket) =>
        OpenWith(endpoint ?? Relay.Endpoint, bucket);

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

    public override async Task CreateBucketAsync(string name)
    {
        using var client = NewClient();
        await client.PutBucketAsync(name);
    }

    public override async Task PutAsync(string key, byte[] content)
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

    public override async Task<long> LengthOfAsync(string key)
    {
        using var client = NewClient();
        return (await client.GetObjectMetadataAsync(Bucket, key)).ContentLength;
    }

    public override async Task<List<string>> UploadsAsync()
    {
        using var client = NewClient();
        return (await client.ListMultipartUploadsAsync(Bucket)).MultipartUploads?.ConvertAll(upload => upload.Key)
            ?? [];
    }

    /// <summary>Asks no name server and no proxy.</summary>
    private static void StayOnLoopback(SocketsHttpHandler handler)
    {
        handler.UseProxy = false;
        handler.ConnectCallback = async (context, token) =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, token);
            return new NetworkStream(socket, ownsSocket: true);
        };
    }

    private string[] Prepare()
    {
        File.WriteAllText(
            Directory["s3.json"],
            $$"""
            {"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
              "credentials": [{"accessKey": "{{KeyId}}", "secretKey": "{{Password}}"}]}]}
            """
        );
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

    private async Task CreateFirstBucketAsync()
    {
        using var client = NewClient();
        if ((await client.ListBucketsAsync()).Buckets is null or [])
            await client.PutBucketAsync(Bucket);
    }
}
