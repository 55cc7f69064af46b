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

    public void StartWriting() =>
        Repeat(() => WriteAsync(process.Random.Next(QueriedKeys.Keys.Length), keys.Draw.Any(1, 1, 3, 12)));

    public void StartAsking() => Repeat(() => AskAsync(keys.DrawQuery(), process.AnyNode));

    /// <summary>
    /// Asks right after each of its writes, which span keys inside and outside the prefix of an index.
    /// </summary>
    public void AskAfterOwnWrites()
    {
        var isDone = false;
        process.Start(async () =>
        {
            for (var round = 0; round < 4; round++)
            {
                var (query, node) = (
                    keys.DrawQuery() with
                    {
                        Consistency = ReadConsistency.Linearizable,
                    },
                    process.AnyNode()
                );

                // The node must first have found the index quiet.
                for (var asked = 0; asked < 2; asked++)
                {
                    await process.PauseUpToAsync(0.5);
                    await AskAsync(query, () => node);
                }

                await WriteAsync(first: 0, count: 4);
                await AskAsync(query, () => node);
            }

            isDone = true;
        });
        cluster.Expect(cluster.Until(() => isDone, SimulatedCluster.EndsWithin), "a lone client does not finish");
    }

    private void Repeat(Func<Task> work) =>
        process.Start(async () =>
        {
            while (cluster.AreThingsBreaking)
            {
                await work();
                await process.PauseUpToAsync(0.25);
            }
        });

    private async Task WriteAsync(int first, int count)
    {
        var kind = process.Random.Next(8);
        var written = QueriedKeys.Keys.Index().Skip(first).Take(count).ToList();
        var request = new TransactRequest
        {
            Writes = written.ConvertAll(each => new TransactWrite(
                QueriedKeys.Keyspace,
                Write(each.Item),
                Increment: null
            )),
        };
        var result = await process.CallAsync(process.AnyNode(), "write", Timeout, node =>
            node.Requests.Transactions.TransactAsync(request, Timeout, CancellationToken.None)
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
                    process.Random.Next(keys.Draw.IsLenient ? 6 : 20) == 0 ? "text/plain" : QueriedKeys.Json,
                    WriteCondition.None,
                    kind < 3 ? TimeSpan.FromMilliseconds(200) : null
                );
    }

    private async Task AskAsync(QueryRequest first, Func<string> nextNode)
    {
        var asked = new AnsweredQuery(first, [.. keys.Acknowledged], []);
        do
        {
            var query = asked.Query with { From = asked.Pages.LastOrDefault()?.Next };
            if (
                await process.CallAsync(nextNode(), "query", Timeout, node => ReadAsync(node, query))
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
