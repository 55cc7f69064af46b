using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Queries;

/// <summary>Writes, deletes and lets expire several keys at once, and asks queries, each page at any node.</summary>
internal sealed class QueryClient(SimulatedCluster cluster, ClientProcess process, QueriedKeys keys)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    public void StartWriting() => Repeat(WriteAsync);

    public void StartAsking() => Repeat(AskAsync);

    private void Repeat(Func<Task> work) =>
        process.Start(async () =>
        {
            while (cluster.AreThingsBreaking)
            {
                await work();
                await process.PauseUpToAsync(0.25);
            }
        });

    private async Task WriteAsync()
    {
        var (first, kind) = (process.Random.Next(QueriedKeys.Keys.Length), process.Random.Next(8));
        var written = QueriedKeys.Keys.Index().Skip(first).Take(keys.Draw.Any(1, 1, 3, 12)).ToList();
        var request = new TransactRequest
        {
            Writes = written.ConvertAll(each => new TransactWrite(
                QueriedKeys.Keyspace,
                Write(each.Item),
                Increment: null
            )),
        };
        var result = await process.CallAsync(process.AnyNode(), "write", Timeout, node =>
            node.Requests.SystemTransactions.TransactAsync(request, Timeout, CancellationToken.None)
        );
        foreach (var (place, _) in result is { Committed: true } ? written : [])
            keys.Acknowledged[place] = Timestamp.Later(keys.Acknowledged[place], result!.CommitTimestamp);

        KeyWrite Write(byte[] key) =>
            kind == 0
                ? new(key, WriteKind.Delete, default, "", WriteCondition.None, TimeToLive: null)
                : new(
                    key,
                    WriteKind.Put,
                    QueriedKeys.Bytes(keys.Draw.Document()),
                    process.Random.Next(20) == 0 ? "text/plain" : QueriedKeys.Json,
                    WriteCondition.None,
                    kind < 3 ? TimeSpan.FromMilliseconds(200) : null
                );
    }

    private async Task AskAsync()
    {
        var asked = new AnsweredQuery(keys.DrawQuery(), [.. keys.Acknowledged], []);
        do
        {
            var query = asked.Query with { From = asked.Pages.LastOrDefault()?.Next };
            if (
                await process.CallAsync(process.AnyNode(), "query", Timeout, node => ReadAsync(node, query))
                is not { Page.Failure: null } page
            )
                return;
            asked.Pages.Add(page);
        } while (asked.Pages[^1].Next is not null);
        keys.Answers.Add(asked);
    }

    private async ValueTask<QueryResult> ReadAsync(NodeProcess node, QueryRequest query)
    {
        try
        {
            return await node.Node.Queries.Store.QueryAsync(query, Timeout, CancellationToken.None);
        }
        catch (GrainDbException exception)
        {
            cluster.Expect(
                exception.Failure.Code != ErrorCode.Internal && !exception.Failure.Detail.StartsWith('$'),
                $"a query fails: {exception.Message}"
            );
            return new(ScanResult.Failed(exception.Failure), Next: null, Index: null);
        }
    }
}
