using System.Globalization;
using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Eventual;

/// <summary>
/// Loads keys of its own, and lists the whole keyspace in small pages, each through any node. It always asks for a
/// quorum. A listing must have each key once, show the other clients' keys as a read would, and show what the loads
/// have stored.
/// </summary>
internal sealed class BulkClient(SimulatedCluster cluster, EventualHistory history, ClientProcess process)
{
    private static readonly string[] OwnKeys = [.. Enumerable.Range(0, 8).Select(number => $"loaded{number}")];
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly EventualProfile _profile = cluster.Profile.Eventual!;

    /// <summary>For each key, the values whose loads were acknowledged. Each has replaced those before it.</summary>
    private readonly Dictionary<string, List<string>> _acknowledged = [];
    private int _loads;

    public bool IsDone { get; private set; }

    /// <summary>The listings that were read to their end.</summary>
    public int Listings { get; private set; }

    /// <summary>The rows whose loads were acknowledged.</summary>
    public int LoadedRows => _acknowledged.Values.Sum(values => values.Count);

    private bool HasValues => !CrdtReading.IsCrdt(_profile.Policy);

    public void Start() => process.Start(RunAsync);

    private async Task RunAsync()
    {
        while (cluster.AreThingsBreaking)
        {
            await (HasValues && process.Random.Next(2) == 0 ? LoadAsync() : ListAsync());
            await process.PauseUpToAsync(_profile.LongestPause.TotalSeconds);
        }

        IsDone = true;
    }

    private async Task LoadAsync()
    {
        var value = string.Create(CultureInfo.InvariantCulture, $"load{++_loads}");
        var keys = OwnKeys.Where(_ => process.Random.Next(2) == 0).DefaultIfEmpty(OwnKeys[0]).ToList();
        var builder = new PackedWritesBuilder(EventualKeyspace.Name);
        keys.ForEach(key => builder.Put(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value)));
        var rows = builder.Build() with { RequiresAbsence = process.Random.Next(4) == 0 };
        var existing = await TryAsync(value, node =>
            node.Node.Partitions.Loads.LoadAsync(rows, EventualLevel.Quorum, default, Timeout, CancellationToken.None)
        );
        if (existing is null)
            return;
        foreach (var (_, key) in keys.Index().Where(row => !existing.Contains(row.Index)))
        {
            if (_acknowledged.TryAdd(key, [value]))
                continue;
            cluster.Expect(!rows.RequiresAbsence, $"{key} was loaded before, and {value} takes it for absent");
            _acknowledged[key].Add(value);
        }
    }

    private async Task ListAsync()
    {
        var began = cluster.World.Now;
        var listed = new Dictionary<string, DottedSet>();
        for (ListPosition? next = default(ListPosition); next is { } from; )
        {
            var query = new ListQuery(EventualKeyspace.Name, Prefix: default, from, 1 + process.Random.Next(8));
            var page = await TryAsync("list", node =>
                node.Node.Partitions.Listing.ListAsync(query, EventualLevel.Quorum, Timeout, CancellationToken.None)
            );
            if (page is null && !cluster.AreThingsBreaking)
                return;
            foreach (var each in page?.Keys ?? [])
            {
                var key = Encoding.UTF8.GetString(each.Key.Span);
                cluster.Expect(listed.TryAdd(key, DottedSetCodec.Decode(each.State)), $"{key} is listed twice");
            }

            if (page is null)
                await process.PauseUpToAsync(_profile.LongestPause.TotalSeconds);
            else
                next = page.Next;
        }

        Listings++;
        Judge(listed, began);
    }

    private void Judge(Dictionary<string, DottedSet> listed, long began)
    {
        foreach (var key in HasValues ? EventualClient.Keys : [])
            history.Listed(
                key,
                listed.GetValueOrDefault(key, DottedSet.Empty),
                began,
                Majorities.Of(EventualLevel.Quorum, 0)
            );
        foreach (var (key, values) in _acknowledged)
        {
            var shown = listed
                .GetValueOrDefault(key, DottedSet.Empty)
                .Siblings.Select(sibling => Encoding.UTF8.GetString(StoredValue.Read(sibling.Stored).Value.Span))
                .ToList();
            cluster.Expect(shown.Count > 0, $"{key} was loaded, and the listing lacks it");
            foreach (var replaced in values[..^1].Intersect(shown, StringComparer.Ordinal))
                cluster.World.Fail($"{key}: {replaced} was replaced by {values[^1]}, and the listing shows it");
        }
    }

    /// <summary>Returns null if the call fails, or gets no answer.</summary>
    private async Task<T?> TryAsync<T>(string what, Func<NodeProcess, Task<T>> call)
        where T : class
    {
        var answer = await process.CallAsync(process.AnyNode(), what, Timeout, async node =>
        {
            try
            {
                return new Answer<T>(await call(node));
            }
            catch (GrainDbException)
            {
                return new Answer<T>(Result: null);
            }
        });
        return answer?.Result;
    }

    private sealed record Answer<T>(T? Result)
        where T : class;
}
