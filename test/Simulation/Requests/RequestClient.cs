using GrainDb.Histories;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using static GrainDb.Simulation.Requests.RequestHistory;

namespace GrainDb.Simulation.Requests;

/// <summary>
/// Sends one request after the other, each to any node, and notes the answers. It repeats only puts that have an
/// idempotency key, and decides nothing: that is the work of the nodes.
/// </summary>
internal sealed class RequestClient(ClientProcess process, RequestHistory history, LateAttempts late)
{
    private const int PageRows = 3;

    private static readonly CancellationToken None = CancellationToken.None;
    private static readonly string Data = Keyspace.Name;

    private readonly Dictionary<string, SeenState> _seen = [];
    private bool _stops;

    public bool HasEnded { get; private set; }

    public void Start() =>
        process.Start(async () =>
        {
            Func<TimeSpan, Task>[] requests =
            [
                PutAsync,
                PutAsync,
                PutRepeatedlyAsync,
                GetAsync,
                ScanAsync,
                TransactAsync,
                TransactAsync,
                InteractAsync,
            ];
            while (!_stops)
            {
                await process.Any(requests)(TimeSpan.FromSeconds(process.Any([0.3, 1, 4])));

                // A request right after an answer meets a node whose clock has not heard of that yet.
                await process.PauseUpToAsync(process.Any([0, 0.2]));
            }

            HasEnded = true;
        });

    public void Stop() => _stops = true;

    private async Task PutAsync(TimeSpan timeout)
    {
        var write = history.Write(process.Name, SomePuts(most: 1));
        var options = new WriteOptions { NotAfter = late.DrawLimit(timeout) };
        late.Keep($"put {write}", async (node, notAfter, limit) =>
        {
            var put = await node.Requests.Keys.WriteAsync(
                Data,
                write.ToPut(),
                new() { NotAfter = notAfter },
                limit,
                None
            );
            return (put.Failure, put.Version);
        });
        var result = await process.CallAsync(process.AnyNode(), $"put {write}", timeout, node =>
            node.Requests.Keys.WriteAsync(Data, write.ToPut(), options, timeout, None)
        );
        if (result is null)
            return;
        history.Answer(write, result.Failure, result.Version);
        late.Judge($"put {write}", options.NotAfter, result.Version);
    }

    /// <summary>
    /// Gives the first attempt of a put or swap up, and repeats it. The attempts arrive in any order, so
    /// only a success and a final refusal are certain.
    /// </summary>
    private async Task PutRepeatedlyAsync(TimeSpan timeout)
    {
        var key = process.Any(Keys);
        var write = history.Write(process.Name, [(key, process.Any([default, StillAt(_seen.GetValueOrDefault(key))]))]);
        var stamp = new IdempotencyStamp(write.Puts[0].Value!, RequestHash: 1, Answer: default);
        await Task.WhenAll(AttemptAsync(stamp), AttemptAsync(stamp with { FollowsUnanswered = true }));

        async Task AttemptAsync(IdempotencyStamp sent)
        {
            sent = sent with { NotAfter = late.DrawLimit(timeout) };
            await process.PauseUpToAsync(process.Any([0, 0.1]));
            var result = await process.CallAsync(process.AnyNode(), $"put {write}", timeout, node =>
                node.Requests.Keys.WriteAsync(Data, write.ToPut(), new(WriteLevel.Quorum, sent), timeout, None)
            );
            if (result is { Failure: null or { IsFinal: true } })
                history.Answer(write, result.Failure, result.Version);
            if (result is { IsRepeated: false })
                late.Judge($"put {write}", sent.NotAfter, result.Version);
        }
    }

    private async Task GetAsync(TimeSpan timeout)
    {
        var (key, invoked, isStale) = (process.Any(Keys), history.Now, process.Random.Next(4) == 0);
        var level = new ReadConsistency { Level = isStale ? ReadLevel.Eventual : ReadLevel.Linearizable };
        var read = await process.CallAsync(process.AnyNode(), $"get {key}", timeout, node =>
            node.Requests.Keys.ReadAsync(Data, Bytes(key), default, level, timeout, None)
        );
        if (read is { Failure: null })
            history.Read(process.Name, key, invoked, _seen[key] = Seen(read), read.ReadTimestamp, isStale);
    }

    /// <summary>Scans all keys, in one page or in several, each through another node.</summary>
    private async Task ScanAsync(TimeSpan timeout)
    {
        var (invoked, rows) = (history.Now, new Dictionary<string, SeenState>());
        var limit = process.Any([PageRows, PageRows, Keys.Length + 1]);
        var query = new ScanQuery(default, null, default, limit, process.Random.Next(2) == 0, KeysOnly: false, null);
        do
        {
            var asked = query;
            var page = await process.CallAsync(process.AnyNode(), "scan", timeout, node =>
                node.Requests.Keys.ScanAsync(Data, asked, ReadConsistency.Linearizable, timeout, None)
            );
            if (page is not { Failure: null })
                return;
            foreach (var row in page.Items)
                rows.Add(Text(row.Key), new(Text(row.Value), row.Version));
            query = query with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
        } while (query.ResumeKey is not null);

        foreach (var key in Keys)
            history.Read(
                process.Name,
                key,
                invoked,
                _seen[key] = rows.GetValueOrDefault(key),
                query.AsOf,
                isStale: false
            );
    }

    private async Task TransactAsync(TimeSpan timeout)
    {
        var write = history.Write(process.Name, SomePuts(most: 3));
        var request = late.DrawLimit(timeout) is { IsZero: false } end ? Limited(write, "now", end) : write.ToRequest();

        // With a key that no range knows, like one that a busy range has forgotten.
        late.Keep($"transact {write}", async (node, notAfter, limit) =>
        {
            var again = await node.Requests.OneRequest.RunAsync(Limited(write, "late", notAfter), limit, None);
            return (again.Failure, again.Committed ? again.CommitTimestamp : Timestamp.Zero);
        });
        var result = await process.CallAsync(process.AnyNode(), $"transact {write}", timeout, node =>
            node.Requests.OneRequest.RunAsync(request, timeout, None)
        );
        if (result is null)
            return;
        if (result.Committed)
            write.Transaction = result.Transaction;
        history.Answer(write, result.Failure, result.Committed ? result.CommitTimestamp : Timestamp.Zero);
        await FindOutAsync(write, timeout);
    }

    private static TransactRequest Limited(AtomicWrite write, string attempt, Timestamp notAfter) =>
        write.ToRequest() with
        {
            Idempotency = new($"{write.Puts[0].Value} {attempt}", RequestHash: 1, default) { NotAfter = notAfter },
        };

    /// <summary>
    /// Reads some keys, and replaces the first of them. Each request goes to any node, and sometimes a rollback or a
    /// repetition races with the commit.
    /// </summary>
    private async Task InteractAsync(TimeSpan timeout)
    {
        var invoked = history.Now;
        var isolation = process.Any([IsolationLevel.Serializable, IsolationLevel.Snapshot]);
        var keys = SomeKeys(most: 3);
        var options = new TransactionOptions(isolation, ReadOnly: false, default, TransactionLimits.MaxDuration)
        {
            Claim = process.Any<ConflictKey[]?>([null, [], [.. keys.Select(key => new ConflictKey(Data, Bytes(key)))]]),
        };
        var begun = await process.CallAsync<TransactionBegun>(process.AnyNode(), "begin", timeout, node =>
            new(node.Requests.Transactions.BeginAsync(options, timeout, None))
        );
        if (begun is not { Failure: null })
            return;
        var seen = new List<(string Key, SeenState State)>();
        foreach (var key in keys)
        {
            if (await ReadAsync(begun.Id, key, timeout) is not { Failure: null } read)
                return;
            history.Read(process.Name, key, invoked, Seen(read), read.ReadTimestamp, isStale: false);
            seen.Add((key, Seen(read)));
        }

        var replaced = process.Random.Next(1, seen.Count + 1);
        var write = history.Write(process.Name, seen.Take(replaced).Select(each => (each.Key, StillAt(each.State))));
        write.Transaction = begun.Id;
        var sent = process.Random.Next(replaced + 1);
        TransactWrite[] kept = [.. write.KeyWrites.Skip(sent).Select(put => new TransactWrite(Data, put, null))];
        foreach (var put in write.KeyWrites.Take(sent))
        {
            var taken = await WriteAsync(begun.Id, put, timeout);
            if (
                taken is { Failure.Outcome: Outcome.NotApplied }
                && put.Key.Span.SequenceEqual(Bytes(write.Puts[0].Key))
            )
            {
                await CommitWithoutAsync(write, taken.Failure, timeout);
                return;
            }

            if (taken is not { Failure: null })
                return;
        }

        await process.PauseUpToAsync(process.Any([0, 0, 0.5]));
        await Task.WhenAll(
            CommitAsync(write, kept, timeout),
            process.Random.Next(4) == 0 ? CommitAsync(write, kept, timeout) : Task.CompletedTask,
            process.Random.Next(4) == 0 ? RollBackAsync(write, timeout) : Task.CompletedTask
        );
        await FindOutAsync(write, timeout);
        if (isolation == IsolationLevel.Serializable && write.Told is [{ Commit: { IsZero: false } commit }, ..])
            seen[replaced..]
                .ForEach(each => history.Read(process.Name, each.Key, invoked, each.State, commit, isStale: true));
    }

    private Task<ReadResult?> ReadAsync(TransactionId id, string key, TimeSpan timeout) =>
        process.CallAsync<ReadResult>(process.AnyNode(), $"read {key} in {id}", timeout, node =>
            node.Requests.Transactions.ReadAsync(id, Data, Bytes(key), timeout, None)
        );

    private Task<Refusal?> WriteAsync(TransactionId id, KeyWrite put, TimeSpan timeout) =>
        process.CallAsync(process.AnyNode(), $"write in {id}", timeout, async node => new Refusal(
            await node.Requests.Transactions.WriteAsync(id, Data, put, timeout, None)
        ));

    private async Task CommitAsync(AtomicWrite write, TransactWrite[] kept, TimeSpan timeout)
    {
        var result = await process.CallAsync<CommitResult>(process.AnyNode(), $"commit {write}", timeout, node =>
            new(
                node.Requests.Outcomes.CommitAsync(
                    new CoordinatorCall(write.Transaction, CoordinatorVerb.Commit) { Writes = kept },
                    apiKeyId: null,
                    timeout,
                    None
                )
            )
        );
        if (result is not null)
            history.Answer(write, result.Failure, result.CommitTimestamp);
    }

    /// <summary>
    /// Commits although the first put was refused. The commit may succeed without a write, but the put must not appear.
    /// </summary>
    private async Task CommitWithoutAsync(AtomicWrite write, Failure refusal, TimeSpan timeout)
    {
        var id = write.Transaction;
        write.Transaction = TransactionId.None;
        history.Tell(write, Timestamp.Zero, refusal.Detail);
        await process.CallAsync<CommitResult>(process.AnyNode(), $"commit {id}", timeout, node =>
            new(node.Requests.Outcomes.CommitAsync(id, apiKeyId: null, idempotency: null, timeout, None))
        );
    }

    private async Task RollBackAsync(AtomicWrite write, TimeSpan timeout)
    {
        await process.PauseUpToAsync(0.005);
        var result = await process.CallAsync(
            process.AnyNode(),
            $"roll back {write}",
            timeout,
            async node => new Refusal(
                await node.Requests.Outcomes.RollbackAsync(write.Transaction, apiKeyId: null, timeout, None)
            )
        );
        if (result is { Failure: null })
            history.Tell(write, Timestamp.Zero, "rolled back");
    }

    /// <summary>
    /// Asks any node for a transaction if nobody has told its outcome, and sometimes if somebody has.
    /// </summary>
    private async Task FindOutAsync(AtomicWrite write, TimeSpan timeout)
    {
        if (write.Transaction.IsNone || (write.Told.Count > 0 && process.Random.Next(8) != 0))
            return;
        var found = await process.CallAsync(process.AnyNode(), $"find {write}", timeout, async node =>
            (await node.Requests.Search.FindAsync(write.Transaction, apiKeyId: null, timeout, None))!
        );
        history.Found(write, found);
    }

    private List<string> SomeKeys(int most) =>
        [.. Keys.OrderBy(_ => process.Random.Next()).Take(process.Random.Next(1, most + 1))];

    /// <summary>A quarter of them depends on what this client has last seen of the key.</summary>
    private List<(string, WriteCondition)> SomePuts(int most) =>
        SomeKeys(most)
            .ConvertAll(key => (key, process.Random.Next(4) == 0 ? StillAt(_seen.GetValueOrDefault(key)) : default));

    /// <summary>An answer that is null after a success, and so needs a wrapper.</summary>
    private sealed record Refusal(Failure? Failure);
}
