using System.Text;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>
/// An interactive transaction that names no isolation is serializable in every keyspace. One in one request gets the
/// strictest default of its keyspaces.
/// </summary>
public sealed class DefaultIsolationTests : IDisposable
{
    private const string Advice = "Isolation.Snapshot";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public DefaultIsolationTests() => _node = _cluster.NextNode();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(null, "ordered", "ordered", true)]
    [InlineData(IsolationLevel.Snapshot, "ordered", "ordered", false)]
    [InlineData(null, "strict", "ordered", true)]
    [InlineData(null, "ordered", "strict", true)]
    [InlineData(IsolationLevel.Snapshot, "strict", "strict", false)]
    [InlineData(IsolationLevel.Serializable, "ordered", "ordered", true)]
    public void What_was_read_is_validated_unless_the_transaction_asks_for_snapshot_isolation(
        IsolationLevel? isolation,
        string read,
        string written,
        bool isValidated
    )
    {
        _cluster.Put(read, "read", "1");
        var one = _node.Begin(isolation);
        Run(() => one.ReadAsync(read, "read"u8.ToArray(), Timeout, default).AsTask());
        _cluster.Put(read, "read", "2");
        Assert.Null(
            Run(() =>
                one.WriteAsync(written, ObservedTransaction.Put("written", "1", default), Timeout, default).AsTask()
            )
        );

        var result = Run(() => one.CommitAsync(idempotency: null, Timeout, default));

        Assert.Equal(isValidated ? ErrorCode.TransactionConflict : (ErrorCode?)null, result.Failure?.Code);
        Assert.Equal(isValidated, result.Failure?.Detail.Contains(Advice, StringComparison.Ordinal) ?? false);
    }

    [Fact]
    public void A_conflict_over_a_written_key_does_not_advise_snapshot_isolation()
    {
        var one = _node.Begin(isolation: null);
        Read(one, "a");
        Read(one, "b");
        _cluster.Put("ordered", "a", "2");
        Write(one, "a");

        var failure = Run(() => one.CommitAsync(idempotency: null, Timeout, default)).Failure!;

        Assert.Equal(ErrorCode.TransactionConflict, failure.Code);
        Assert.DoesNotContain(Advice, failure.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, false, null)]
    [InlineData(null, true, ErrorCode.TransactionTooLarge)]
    [InlineData(IsolationLevel.Snapshot, true, null)]
    public void Too_many_reads_refuse_only_a_commit_that_must_validate_them(
        IsolationLevel? isolation,
        bool writes,
        ErrorCode? expected
    )
    {
        var one = _node.Begin(isolation);
        var reads = Run(() =>
            Task.WhenAll(
                Enumerable
                    .Range(0, TransactionLimits.MaxReads + 1)
                    .Select(i => one.ReadAsync("ordered", BitConverter.GetBytes(i), Timeout, default).AsTask())
            )
        );
        Assert.All(reads, read => Assert.Null(read.Failure));
        if (writes)
            Write(one, "a");

        var failure = Run(() => one.CommitAsync(idempotency: null, Timeout, default)).Failure;

        Assert.Equal(expected, failure?.Code);
        Assert.Equal(expected is not null, failure?.Detail.Contains(Advice, StringComparison.Ordinal) ?? false);
    }

    [Theory]
    [InlineData(null, "strict", true)]
    [InlineData(null, "ordered", true)]
    [InlineData(IsolationLevel.Snapshot, "strict", false)]
    public void A_scan_counts_as_read(IsolationLevel? isolation, string scanned, bool isValidated)
    {
        var one = _node.Begin(isolation);
        var query = new ScanQuery(
            "m"u8.ToArray(),
            "n"u8.ToArray(),
            Timestamp.Zero,
            10,
            Reverse: false,
            KeysOnly: false,
            null
        );
        Assert.Empty(Run(() => one.ScanAsync(scanned, query, Timeout, default).AsTask()).Items);
        _cluster.Put(scanned, "m5", "1");
        Run(() => one.WriteAsync("ordered", ObservedTransaction.Put("a", "1", default), Timeout, default).AsTask());

        Assert.Equal(isValidated, Run(() => one.CommitAsync(idempotency: null, Timeout, default)).Failure is not null);
    }

    [Fact]
    public void A_transaction_in_one_request_takes_the_default_of_its_keyspaces()
    {
        // What it reads changes while it is on its way: evaluated again, it has read the newest.
        var request = new TransactRequest
        {
            Reads = [new TransactRead("strict", "read"u8.ToArray(), IsScan: false, null, 0)],
            Writes = [new TransactWrite("ordered", ObservedTransaction.Put("a", "1", default), null)],
        };
        var result = default(TransactResult);
        _node.Process.Start(async () =>
            result = await new OneRequestTransaction(_node.Context, request).RunAsync(Timeout, CancellationToken.None)
        );
        Assert.True(_cluster.World.RunUntil(() => result is not null, Timeout));

        // The range that was read stands prepared, and locked, while the written one commits.
        Assert.Equal(
            [_cluster.RangeOf("strict", "read").Id],
            Assert.Single(_cluster.StateOf(_cluster.RangeOf("ordered", "a")).Unsettled.ByAge).Others
        );
        Assert.True(_cluster.Quiesce());
        var record = Assert.Single(_cluster.VersionsOf(result!.Transaction));
        Assert.Equal("a", record.Key);
    }

    private void Read(TransactionCoordinator one, string key) =>
        Assert.Null(
            Run(() => one.ReadAsync("ordered", Encoding.UTF8.GetBytes(key), Timeout, default).AsTask()).Failure
        );

    private void Write(TransactionCoordinator one, string key) =>
        Assert.Null(
            Run(() => one.WriteAsync("ordered", ObservedTransaction.Put(key, "1", default), Timeout, default).AsTask())
        );

    private T Run<T>(Func<Task<T>> work) => _cluster.Run(_node, work);
}
