using System.Text;
using GrainDb.Engine.Backups;
using GrainDb.Support.Processes;

namespace GrainDb.Silo.Tests.Servers;

/// <summary>An object store with one bucket and one key, behind a relay.</summary>
internal abstract class BucketServer(int seed) : ServerProcess
{
    public const string Bucket = "bucket";

    public StoreRelay Relay => field ??= new(Direct, seed);

    public string Endpoint => Relay.TlsEndpoint;

    public abstract string Scheme { get; }

    /// <summary>The value of <c>--backups</c>.</summary>
    public string Place => $"{Scheme}{Bucket}/shop";

    /// <summary>How the messages of a node name the place.</summary>
    public abstract string NamedAs { get; }

    /// <summary>What the store calls a bucket.</summary>
    public abstract string BucketWord { get; }

    /// <summary>A pattern for what no message may have.</summary>
    public abstract string Secrets { get; }

    /// <summary>With these, a process asks no other address for its keys.</summary>
    public virtual Dictionary<string, string> Variables => new() { ["SSL_CERT_FILE"] = Directory["store.pem"] };

    /// <summary>Only for what a test itself prepares and checks.</summary>
    protected string Direct => $"http://127.0.0.1:{Port}";

    protected override int EndSignal => 9;

    /// <summary>Starts Azurite in the suites that have installed it, and SeaweedFS in the others.</summary>
    public static async Task<BucketServer> StartAnyAsync(int seed) =>
        AzuriteServer.IsChosen ? await AzuriteServer.StartAsync(seed) : await S3Server.StartAsync(seed);

    /// <summary>Opens the place in this process, by default through the relay without TLS.</summary>
    public abstract IBucketStore Open(string? endpoint = null, string bucket = Bucket);

    public abstract Task CreateBucketAsync(string name);

    public Task PutAsync(string key, string content) => PutAsync(key, Encoding.UTF8.GetBytes(content));

    public abstract Task PutAsync(string key, byte[] content);

    public abstract Task<long> LengthOfAsync(string key);

    /// <summary>The keys of the uploads that are neither completed nor aborted.</summary>
    public abstract Task<List<string>> UploadsAsync();

    /// <summary>Its port still takes connections, and nothing answers.</summary>
    public void Pause() => Signal(OperatingSystem.IsMacOS() ? 17 : 19);

    public void Resume() => Signal(OperatingSystem.IsMacOS() ? 19 : 18);

    public override async ValueTask DisposeAsync()
    {
        await Relay.DisposeAsync();
        await base.DisposeAsync();
    }

    /// <summary>Starts the store and its relay, and waits until the bucket takes an object.</summary>
    protected async Task RunBehindRelayAsync(Func<Task> createBucket, string program, params string[] arguments)
    {
        try
        {
            await File.WriteAllTextAsync(Directory["store.pem"], Relay.CertificatePem);
            await StartAsync(
                async () =>
                {
                    await createBucket();
                    await PutAsync("ready", "yes");
                },
                program,
                arguments
            );
            await Relay.StartAsync();
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }
}
