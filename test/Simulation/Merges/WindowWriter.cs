using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using static GrainDb.Simulation.Merges.WindowHistory;
using static GrainDb.Simulation.Requests.RequestHistory;

namespace GrainDb.Simulation.Merges;

/// <summary>Writes at the head of the window and sometimes far behind it, and deletes and pops behind it.</summary>
internal sealed class WindowWriter(ClientProcess process, WindowHistory history, CommittedVersions committed)
{
    private static readonly CancellationToken None = CancellationToken.None;
    private static readonly string Window = WindowHistory.Keyspace.Name;
    private static readonly string[] Letters = WindowHistory.Keys;

    private string Head => Letters[history.Head];

    private TimeSpan AnyTimeout => TimeSpan.FromSeconds(process.Any([0.3, 1, 2]));

    public Task WriteOnceAsync() =>
        process.Random.Next(12) switch
        {
            < 2 => PutAsync(Head),
            2 => TransactAsync(Head),
            3 => WriteLateAsync(process.Any(Letters)),
            < 7 => PopAsync(),
            _ => DeleteAsync(),
        };

    /// <summary>Writes a key in any way, perhaps together with the head.</summary>
    public Task WriteLateAsync(string key) =>
        process.Random.Next(4) switch
        {
            0 => TransactAsync(key),
            1 => TransactAsync([.. new[] { key, Head }.Distinct()]),
            _ => PutAsync(key),
        };

    /// <summary>Deletes the lowest key that lives outside the window.</summary>
    public async Task DeleteAsync()
    {
        if (Array.Find(Letters, each => each != Head && committed.Lives(each)) is not { } key)
            return;
        var timeout = AnyTimeout;
        var result = await process.CallAsync(process.AnyNode(), $"delete {key}", timeout, node =>
            node.Requests.Keys.WriteAsync(Window, Delete(key), default, timeout, None)
        );
        history.Check(result?.Failure);
        if (result is { Failure: null })
            history.Deleted(key, result.Version);
    }

    private static KeyWrite Put(string key, string value) =>
        new(Bytes(key), WriteKind.Put, Bytes(value), "application/json", default, null);

    private static KeyWrite Delete(string key) => new(Bytes(key), WriteKind.Delete, default, "", default, null);

    private async Task PutAsync(string key)
    {
        var (puts, timeout) = (history.NewPuts(key), AnyTimeout);
        var result = await process.CallAsync(process.AnyNode(), $"put {key} {puts.Value}", timeout, node =>
            node.Requests.Keys.WriteAsync(Window, Put(key, puts.Value), default, timeout, None)
        );
        if (result is not null)
            history.Answer(puts, result.Failure, result.Version);
    }

    private async Task TransactAsync(params string[] keys)
    {
        var (puts, timeout) = (history.NewPuts(keys), AnyTimeout);
        var request = new TransactRequest
        {
            Writes = [.. keys.Select(key => new TransactWrite(Window, Put(key, puts.Value), null))],
        };
        var result = await process.CallAsync(process.AnyNode(), $"transact {puts.Value}", timeout, node =>
            node.Requests.OneRequest.RunAsync(request, timeout, None)
        );
        if (result is not null)
            history.Answer(puts, result.Failure, result.CommitTimestamp);
        await FindOutAsync(puts, timeout);
    }

    /// <summary>Takes the first key in a serializable transaction, which locks every empty range before it.</summary>
    private async Task PopAsync()
    {
        var (at, timeout) = (process.AnyNode(), AnyTimeout);
        var options = new TransactionOptions(
            IsolationLevel.Serializable,
            ReadOnly: false,
            default,
            TransactionLimits.MaxDuration
        );
        var begun = await process.CallAsync<TransactionBegun>(at, "begin", timeout, node =>
            new(node.Requests.Transactions.BeginAsync(options, timeout, None))
        );
        if (begun is not { Failure: null })
            return;
        var first = new ScanQuery(default, Bytes(LastPop), default, Limit: 1, Reverse: false, KeysOnly: false, null);
        var page = await process.CallAsync<ScanResult>(at, "scan to pop", timeout, node =>
            node.Requests.Transactions.ScanAsync(begun.Id, Window, first, timeout, None)
        );
        history.Check(page?.Failure);
        if (page is not { Failure: null, Items: [var row] })
            return;

        await process.PauseUpToAsync(process.Any([0, 0, 0.3]));
        var (key, puts) = (Text(row.Key), history.NewPuts(LastPop));
        puts.Transaction = begun.Id;
        TransactWrite[] writes = [new(Window, Delete(key), null), new(Window, Put(LastPop, puts.Value), null)];
        var result = await process.CallAsync<CommitResult>(at, $"pop {key}", timeout, node =>
            new(
                node.Requests.Outcomes.CommitAsync(
                    new CoordinatorCall(begun.Id, CoordinatorVerb.Commit) { Writes = writes },
                    apiKeyId: null,
                    timeout,
                    None
                )
            )
        );
        if (result is not null)
            history.Answer(puts, result.Failure, result.CommitTimestamp);
        if (result is { Failure: null })
        {
            history.Saw(
                "a pop",
                Letters[..(Array.IndexOf(Letters, key) + 1)],
                result.CommitTimestamp.Previous,
                page.Items
            );
            history.Deleted(key, result.CommitTimestamp);
        }

        await FindOutAsync(puts, timeout);
    }

    private async Task FindOutAsync(Puts puts, TimeSpan timeout)
    {
        if (puts.Transaction.IsNone || puts.Told.Count > 0)
            return;
        var found = await process.CallAsync(process.AnyNode(), $"find {puts.Transaction}", timeout, async node =>
            (await node.Requests.Search.FindAsync(puts.Transaction, apiKeyId: null, timeout, None))!
        );
        if (found is { Status: TransactionStatus.Committed or TransactionStatus.Aborted })
            puts.Told.Add((found.CommitTimestamp, $"found {found.Status}: {found.Reason}"));
    }
}
