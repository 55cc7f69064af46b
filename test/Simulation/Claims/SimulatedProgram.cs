using System.Text;
using GrainDb.Client.Core.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Claims;

/// <summary>
/// Runs the product's <see cref="TransactionAttempts{TKey}"/> and <see cref="KeyUpdate"/> over the simulated network.
/// Like the .NET client, it keeps writes for the commit, and gets the values of claimed keys with the begin. As in a
/// bundle, a node never learns that a caller has left.
/// </summary>
/// <param name="process">Where it runs.</param>
/// <param name="chooseNode">Returns the node for the next transaction or plain call.</param>
/// <param name="connections">How many requests it can have under way.</param>
/// <param name="usesClaims">Whether it claims keys.</param>
internal sealed class SimulatedProgram(ClientProcess process, Func<string> chooseNode, int connections, bool usesClaims)
    : IMixProgram
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryFor = TimeSpan.FromSeconds(30);
    private static readonly CancellationToken None = CancellationToken.None;

    private readonly ConnectionPool _pool = new(connections);
    private readonly DelegatePace _pace = new();
    private readonly WaitingBegins<MixKey> _waiting = new(connections, process.Time);

    public async Task<bool> TransactAsync(
        Func<IMixTransaction, Task> work,
        MixKey[] named,
        bool isSerializable,
        CancellationToken cancellationToken
    )
    {
        var attempts = new TransactionAttempts<MixKey>(
            usesClaims ? named : null,
            RetryFor,
            key => key.Keyspace,
            () => _pace,
            process.Time,
            process.Random
        );
        try
        {
            return await attempts.RunAsync<bool, GrainDbException>(
                AttemptAsync,
                failed =>
                    failed.Failure
                        is { Outcome: Outcome.NotApplied }
                            and ({ Retryable: true } or { Code: ErrorCode.TransactionExpired }),
                failed =>
                    failed.Failure.Code == ErrorCode.TransactionConflict
                        ? failed.Failure.Keys.Select(key => new MixKey(
                            key.Keyspace,
                            Encoding.UTF8.GetString(key.Key.Span)
                        ))
                        : null,
                (_, pause) => Task.Delay(pause, process.Time, cancellationToken)
            );
        }
        catch (GrainDbException)
        {
            return false;
        }

        async Task<bool> AttemptAsync()
        {
            var claim = attempts.Claim;
            var open = await BeginAsync(claim, isSerializable, cancellationToken);
            attempts.NoteBegin(couldQueue: claim is not { Keys: [_, ..] } || open.HasClaim);
            try
            {
                await work(new Attempt(this, open, attempts));
                cancellationToken.ThrowIfCancellationRequested();
            }
            catch
            {
                await RollBackAsync(open);
                throw;
            }

            await CommitAsync(open);
            return true;
        }
    }

    public async Task<bool> UpdateAsync(MixKey key, Func<long, long> change, CancellationToken cancellationToken)
    {
        await using var rounds = new KeyUpdate(
            process.Time,
            RetryFor,
            pause => Task.Delay(pause, process.Time, cancellationToken),
            usesClaims ? ClaimAsync : null,
            process.Random
        );
        while (await ReadAsync(key) is { Failure: null } read)
        {
            var condition = new WriteCondition(
                read.Found ? ConditionKind.VersionEquals : ConditionKind.NotExists,
                read.Version
            );
            var written = await WriteAsync(
                key.Keyspace,
                ToPut(key, change(NumberOf(read))) with
                {
                    Condition = condition,
                }
            );
            if (written is not { Failure: { Code: ErrorCode.VersionMismatch, Outcome: Outcome.NotApplied } })
                return written is { Failure: null };
            if (!await rounds.TryWaitAsync((key.Keyspace, BytesOf(key))))
                break;
        }

        return false;

        async Task<Func<Task>?> ClaimAsync(ClaimRequest<(string, ReadOnlyMemory<byte>)> claim, TimeSpan left)
        {
            try
            {
                var open = await BeginAsync(
                    new([(key, false)], claim.LastDuration),
                    isSerializable: false,
                    cancellationToken
                );
                return () => CommitAsync(open);
            }
            catch (GrainDbException)
            {
                return null;
            }
        }
    }

    public async Task<bool> PutAsync(MixKey key, long value) =>
        await WriteAsync(key.Keyspace, ToPut(key, value)) is { Failure: null };

    public async Task<long?> GetAsync(MixKey key) =>
        await ReadAsync(key) is { Failure: null } read ? NumberOf(read) : null;

    private static byte[] BytesOf(MixKey key) => Encoding.UTF8.GetBytes(key.Key);

    private static long NumberOf(ReadResult read) => read.Found ? long.Parse(read.Value.Span) : 0;

    private static KeyWrite ToPut(MixKey key, long value) =>
        new(BytesOf(key), WriteKind.Put, Encoding.UTF8.GetBytes($"{value}"), "", WriteCondition.None, TimeToLive: null);

    private static T Require<T>(T? result, Outcome withoutAnswer)
        where T : class, IFailable<T> =>
        result is { Failure: null }
            ? result
            : throw new GrainDbException(result?.Failure ?? new(ErrorCode.Unavailable, withoutAnswer, "no answer"));

    private Task<T?> CallAsync<T>(string node, string what, Func<NodeProcess, ValueTask<T>> handle)
        where T : class => _pool.SendAsync(() => process.CallAsync(node, what, Timeout, handle));

    private Task<ReadResult?> ReadAsync(MixKey key) =>
        CallAsync(chooseNode(), "get", node =>
            node.Requests.Keys.ReadAsync(
                key.Keyspace,
                BytesOf(key),
                default,
                ReadConsistency.Linearizable,
                Timeout,
                None
            )
        );

    private Task<WriteResult?> WriteAsync(string keyspace, KeyWrite write) =>
        CallAsync(chooseNode(), "put", node => node.Requests.Keys.WriteAsync(keyspace, write, new(), Timeout, None));

    private async Task<Open> BeginAsync(
        ClaimRequest<MixKey>? claim,
        bool isSerializable,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (claim is not { Keys: [var (first, _), ..] })
            return await SendBeginAsync(claim, isSerializable);
        return await _waiting.TrySendAsync(
            first,
            () => SendBeginAsync(claim, isSerializable),
            RollBackAsync,
            cancellationToken
        ) ?? await SendBeginAsync(claim: null, isSerializable);
    }

    private async Task<Open> SendBeginAsync(ClaimRequest<MixKey>? claim, bool isSerializable)
    {
        var isolation = isSerializable ? IsolationLevel.Serializable : IsolationLevel.Snapshot;
        var options = new TransactionOptions(isolation, ReadOnly: false, default, TransactionLimits.DefaultDuration)
        {
            Claim = Select(isShared: false),
            SharedClaim = Select(isShared: true),
            LastDuration = claim?.LastDuration ?? TimeSpan.Zero,
            RefusesClaims = claim is null,
        };
        var open = new Open(chooseNode(), HasClaim: claim is { Keys: [_, ..] });
        var begun = await CallAsync<TransactionBegun>(open.Node, "begin", async node =>
        {
            var store = node.Requests.Transactions;
            var answer = await store.BeginAsync(options, Timeout, None);
            foreach (var (key, _) in answer.Failure is null ? claim?.Keys ?? [] : [])
            {
                if (
                    await store.ReadAsync(answer.Id, key.Keyspace, BytesOf(key), Timeout / 8, None) is
                    { Failure: null } read
                )
                    open.Values[key] = NumberOf(read);
            }

            return answer;
        });
        return open with { Id = Require(begun, Outcome.NotApplied).Id };

        ConflictKey[]? Select(bool isShared) =>
            claim
                ?.Keys.Where(key => key.IsShared == isShared)
                .Select(key => new ConflictKey(key.Key.Keyspace, BytesOf(key.Key)))
                .ToArray();
    }

    private async Task CommitAsync(Open open) =>
        Require(
            await CallAsync<CommitResult>(open.Node, "commit", node =>
                new(
                    node.Requests.Transactions.WriteAndCommitAsync(
                        open.Id,
                        apiKeyId: null,
                        open.Writes,
                        sagas: [],
                        unchangedSince: default,
                        idempotency: null,
                        Timeout,
                        None
                    )
                )
            ),
            Outcome.Unknown
        );

    private Task<CallAnswer?> RollBackAsync(Open open) =>
        CallAsync<CallAnswer>(open.Node, "rollback", async node =>
            new(await node.Requests.Transactions.RollbackAsync(open.Id, apiKeyId: null, Timeout, None), Thrown: null)
        );

    private sealed record Open(string Node, bool HasClaim)
    {
        public TransactionId Id { get; init; }

        /// <summary>Those that came with the begin.</summary>
        public Dictionary<MixKey, long> Values { get; } = [];

        public List<TransactWrite> Writes { get; } = [];
    }

    private sealed class Attempt(SimulatedProgram program, Open open, TransactionAttempts<MixKey> attempts)
        : IMixTransaction
    {
        public async Task<long> GetAsync(MixKey key)
        {
            attempts.Note(key, isWritten: false);
            if (open.Values.TryGetValue(key, out var value))
                return value;
            var read = await program.CallAsync(open.Node, "get", node =>
                node.Requests.Transactions.ReadAsync(open.Id, key.Keyspace, BytesOf(key), Timeout, None)
            );
            return NumberOf(Require(read, Outcome.NotApplied));
        }

        public Task PutAsync(MixKey key, long value)
        {
            attempts.Note(key, isWritten: true);
            open.Writes.Add(new(key.Keyspace, ToPut(key, value), Increment: null));
            return Task.CompletedTask;
        }
    }
}
