using System.Collections.Concurrent;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Transactions;

namespace GrainDb.Faults.Recording;

/// <summary>A request, when it ran, and what it was told.</summary>
internal sealed record TimedRequest(
    string Kind,
    string Node,
    string Path,
    TimeSpan Invoked,
    TimeSpan Returned,
    Answer Answer
);

/// <summary>
/// Clients for what applications ask beside single keys: transactions, sagas, eventual keys, lists and keyspaces. Each
/// ordered pair of nodes has one client of each kind, which begins at one node and continues at the other, as behind a
/// load balancer.
/// </summary>
internal sealed class EveryRequest(History history, ClientPatience patience) : IAsyncDisposable
{
    private const string Signalled = """
        {"steps":[{"name":"reserve","service":"inventory","action":"reserve","compensation":"release",
                   "waitFor":"go"}]}
        """;

    private const string Order =
        """ "customer":"Ada","lines":[{"sku":"apple","quantity":1}],"payment":{"account":"ada"} """;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(500);

    /// <summary>A fault must often find a coordinator between its prepare and its commit.</summary>
    private static readonly TimeSpan TransferPace = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan KeyspacePace = TimeSpan.FromSeconds(10);

    private readonly TransactionCalls _calls = new() { Patience = patience };
    private readonly ConcurrentQueue<TimedRequest> _requests = new();
    private readonly CancellationTokenSource _stopping = new();
    private Task _clients = Task.CompletedTask;
    private int _ids;

    public IReadOnlyCollection<TimedRequest> Requests => _requests;

    public async Task StartAsync(IReadOnlyList<ClusterNode> nodes)
    {
        (string Path, string Body)[] needed =
        [
            ("keyspaces/every", """{"family":"strong","partitioning":"range","splitKeys":["b","c"]}"""),
            ("keyspaces/carts", """{"family":"eventual","conflict":"crdt:counter","partitions":4}"""),
            ("inventory/apple", """{"available":100000000,"price":"1.00"}"""),
            ("payments/accounts/ada", """{"balance":"100000000.00"}"""),
            ("saga-definitions/signalled/1", Signalled),
        ];
        foreach (var (path, body) in needed)
        {
            if (
                await _calls.SendAsync(HttpMethod.Put, nodes[0], path, body, null, CancellationToken.None) is
                { IsDone: false } refused
            )
                throw new InvalidOperationException($"PUT {path}: {refused.Said} {refused.Body}");
        }

        (Func<ClusterNode, ClusterNode, Task> Run, TimeSpan Pace)[] kinds =
        [
            (TransferAsync, TransferPace),
            (CommitAsync, Pace),
            (RollBackAsync, Pace),
            (OrderAsync, Pace),
            (SignalAsync, Pace),
            (CountAsync, Pace),
            (ListAsync, Pace * 4),
            (CreateAndDeleteAsync, KeyspacePace),
        ];
        _clients = Task.WhenAll(
            from kind in kinds
            from first in nodes
            from second in nodes.Where(other => other != first)
            select Task.Run(() => RepeatAsync(() => kind.Run(first, second), kind.Pace))
        );
    }

    /// <summary>Lets the requests that are under way end.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _clients;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stopping.Dispose();
        _calls.Dispose();
    }

    private async Task RepeatAsync(Func<Task> run, TimeSpan pace)
    {
        while (!_stopping.IsCancellationRequested)
        {
            await Task.Delay(pace * 2 * Random.Shared.NextDouble(), _stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // the pace of the load
            await StartingNodes.GiveWayAsync();
            await run();
        }
    }

    /// <summary>The other node reads the keys, so it meets what a stopped coordinator has prepared.</summary>
    private async Task TransferAsync(ClusterNode first, ClusterNode second)
    {
        string[] keys =
        [
            $"a/{first.Name}/{second.Name}",
            $"b/{first.Name}/{second.Name}",
            $"c/{first.Name}/{second.Name}",
        ];
        var writes = keys.Select(key => $$$"""{"increment":{"keyspace":"every","key":"{{{key}}}","by":1}}""");
        var transfer = SendAsync(
            "transact",
            HttpMethod.Post,
            first,
            "transact",
            $$"""{"writes":[{{string.Join(',', writes)}}]}"""
        );
        await Task.WhenAny(transfer, Task.Delay(Pace)); // a read of a transfer that hangs
        await SendAsync("scan", HttpMethod.Get, second, "kv/every?limit=100");
        await transfer;
    }

    private async Task CommitAsync(ClusterNode first, ClusterNode second)
    {
        if (await BeginAsync(first) is not { } path)
            return;
        var key = NewId();
        await SendAsync("txn get", HttpMethod.Get, second, $"{path}/kv/every/c/{key}");
        await SendAsync("txn put", HttpMethod.Put, second, $"{path}/kv/every/b/~{key}", "1");
        await SendAsync("txn put", HttpMethod.Put, second, $"{path}/kv/every/c/~{key}", "1");
        await SendAsync("txn commit", HttpMethod.Post, second, $"{path}/commit");
        await SendAsync("txn find", HttpMethod.Get, second, path);
    }

    private async Task RollBackAsync(ClusterNode first, ClusterNode second)
    {
        if (await BeginAsync(first) is { } path)
            await SendAsync("txn rollback", HttpMethod.Post, second, $"{path}/rollback");
    }

    /// <summary>The transaction is open for a while, so that faults find it so.</summary>
    private async Task<string?> BeginAsync(ClusterNode node)
    {
        var begun = await SendAsync("txn begin", HttpMethod.Post, node, "txn");
        await Task.Delay(Pace); // the application thinks
        return begun.IsDone ? $"txn/{begun.Text("id")}" : null;
    }

    private async Task OrderAsync(ClusterNode first, ClusterNode second)
    {
        var id = NewId();
        if ((await SendAsync("order", HttpMethod.Post, first, "orders", $$"""{"id":"{{id}}",{{Order}}}""")).IsDone)
            await SendAsync("order wait", HttpMethod.Get, second, $"orders/{id}?wait=12s");
    }

    private async Task SignalAsync(ClusterNode first, ClusterNode second)
    {
        var id = NewId();
        if (
            !(
                await SendAsync(
                    "saga start",
                    HttpMethod.Post,
                    first,
                    "sagas",
                    $$$"""{"id":"{{{id}}}","definition":"signalled","input":{ {{{Order}}} }}"""
                )
            ).IsDone
        )
            return;
        await Task.Delay(Pace); // a person thinks
        if ((await SendAsync("saga signal", HttpMethod.Post, second, $"sagas/{id}/signals/go")).IsDone)
            await SendAsync("saga wait", HttpMethod.Get, first, $"sagas/{id}?wait=12s");
    }

    private async Task CountAsync(ClusterNode first, ClusterNode second)
    {
        var key = Random.Shared.Next(32);
        await SendAsync("eventual write", HttpMethod.Post, first, $"crdt/carts/{key}", """{"increment":1}""");
        await SendAsync("eventual read", HttpMethod.Get, second, $"crdt/carts/{key}");
    }

    private async Task ListAsync(ClusterNode first, ClusterNode second)
    {
        string[] paths =
        [
            "sagas?limit=5",
            "conflicts?keyspace=carts",
            "watch/every?prefix=none/&wait=0s",
            "keyspaces",
            "nodes",
            "ranges",
            "regions",
        ];
        await Task.WhenAll(
            paths.Select(
                (path, index) =>
                    SendAsync(path.Split('?', '/')[0], HttpMethod.Get, index % 2 == 0 ? first : second, path)
            )
        );
    }

    private async Task CreateAndDeleteAsync(ClusterNode first, ClusterNode second)
    {
        var name = NewId();
        if (
            (
                await SendAsync(
                    "keyspace create",
                    HttpMethod.Put,
                    first,
                    $"keyspaces/{name}",
                    """{"family":"strong","partitioning":"range"}"""
                )
            ).IsDone
        )
            await SendAsync("keyspace delete", HttpMethod.Delete, second, $"keyspaces/{name}?confirm={name}");
    }

    private string NewId() => $"id-{Interlocked.Increment(ref _ids)}";

    private async Task<Answer> SendAsync(
        string kind,
        HttpMethod method,
        ClusterNode node,
        string path,
        string? body = null
    )
    {
        var invoked = history.Now;
        var answer = await _calls.SendAsync(method, node, path, body, null, CancellationToken.None);
        _requests.Enqueue(new(kind, node.Name, path, invoked, history.Now, answer));
        return answer;
    }
}
