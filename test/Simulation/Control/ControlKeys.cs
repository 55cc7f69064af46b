using System.Text;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Control;

/// <summary>A client that writes each key once, and remembers what was acknowledged.</summary>
internal sealed class ControlKeys(SimulatedCluster cluster)
{
    public const string Keyspace = "data";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private int _count;

    public Dictionary<string, Timestamp> Acknowledged { get; } = [];

    /// <summary>The keys whose writes have ended with an unknown outcome.</summary>
    public List<byte[]> Unknown { get; } = [];

    public bool HasIdempotencyKeys { get; init; }

    public IReadOnlyList<RangeDescriptor> Ranges => cluster.Catalog.FindKeyspace(Keyspace)!.Ranges;

    public static KeyWrite Put(byte[] key) => new(key, WriteKind.Put, key, "", default, null);

    public static Task<ReadResult> GetAsync(NodeProcess node, byte[] key) =>
        node.Requests.Keys.ReadAsync(Keyspace, key, default, default, Timeout, CancellationToken.None).AsTask();

    public ValueTask<WriteResult> PutAsync(NodeProcess node, byte[] key)
    {
        var stamp = HasIdempotencyKeys ? new IdempotencyStamp(Encoding.UTF8.GetString(key), 1, default) : null;
        var options = default(WriteOptions) with { Idempotency = stamp };
        return node.Requests.Keys.WriteAsync(Keyspace, Put(key), options, Timeout, CancellationToken.None);
    }

    public byte[] NewKey(char? first = null) =>
        Encoding.UTF8.GetBytes($"{first ?? (char)('a' + cluster.Random.Next(26))}{++_count}");

    public void Acknowledge(byte[] key, Timestamp version) => Acknowledged[Encoding.UTF8.GetString(key)] = version;

    /// <summary>Begins writes with short pauses, and does not wait for them.</summary>
    /// <returns>The list that gets their failures.</returns>
    public List<Failure> Write(int count, string? through = null)
    {
        var failures = new List<Failure>();
        for (; count > 0; count--)
        {
            var key = NewKey();
            cluster.Begin(through is null ? cluster.Any(cluster.Running) : cluster[through], async node =>
            {
                var result = await PutAsync(node, key);
                if (result.Failure is { Outcome: Outcome.Unknown })
                    Unknown.Add(key);
                if (result.Failure is { } failure)
                    failures.Add(failure);
                else
                    Acknowledge(key, result.Version);
            });
            cluster.WaitUpTo(0.1);
        }

        return failures;
    }

    /// <summary>Reads all acknowledged keys, and returns those that are gone.</summary>
    public List<string> FindMissing()
    {
        var missing = new List<string>();
        cluster.Insist("reading all keys", async node =>
        {
            missing.Clear();
            foreach (var key in Acknowledged.Keys.ToList())
            {
                var read = await GetAsync(node, Encoding.UTF8.GetBytes(key));
                if (!read.Found)
                    missing.Add(read.Failure is { } failure ? throw new GrainDbException(failure) : key);
            }
        });
        return missing;
    }

    /// <summary>The keys that nodes have listed as lost.</summary>
    public HashSet<string> FindListed()
    {
        var listed = new HashSet<string>();
        cluster.Insist("listing the lost writes", async node =>
        {
            var page = await node.Node.Repairs.LostWrites.ListAsync(
                Keyspace,
                after: default,
                limit: 1000,
                Timeout,
                CancellationToken.None
            );
            listed.UnionWith(page.Writes.Select(write => Encoding.UTF8.GetString(write.Key.Span)));
        });
        return listed;
    }
}
