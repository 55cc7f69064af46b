using GrainDb.Client.Core.Bulk;

namespace GrainDb.Client.Tests;

/// <summary>The test ends each batch itself, so every order of answers can be tried.</summary>
public sealed class BulkWriteTests
{
    private const int Rows = RowBatch.RowsOfTransaction;

    private readonly List<TaskCompletionSource> _sent = [];

    [Fact]
    public Task The_first_and_the_last_batch_go_alone_and_the_others_three_at_a_time() =>
        Inline(async () =>
        {
            var storing = Store(Enumerable.Range(0, 6 * Rows));

            Assert.Single(_sent);
            Assert.Equal([4, 4, 5, 5, 6], new[] { 0, 2, 1, 3, 4 }.Select(Answer));
            Answer(5);
            Assert.Equal(6 * Rows, await storing);
        });

    [Fact]
    public Task A_batch_waits_for_an_earlier_one_with_one_of_its_keys() =>
        Inline(() =>
        {
            _ = Store(Enumerable.Range(0, 6 * Rows).Select(row => row == 3 * Rows ? 2 * Rows : row));

            Assert.Equal([3, 3, 5], new[] { 0, 1, 2 }.Select(Answer));
            return Task.CompletedTask;
        });

    [Fact]
    public Task Batches_that_depend_on_each_other_go_one_after_the_other() =>
        Inline(() =>
        {
            _ = Store(Enumerable.Range(0, 6 * Rows), isInTurn: true);

            Assert.Equal([2, 3], new[] { 0, 1 }.Select(Answer));
            return Task.CompletedTask;
        });

    [Fact]
    public Task A_failure_waits_for_all_batches_and_counts_only_those_before_it() =>
        Inline(async () =>
        {
            var storing = Store(Enumerable.Range(0, 9 * Rows));
            Answer(0);

            _sent[2].SetException(new IOException("lost"));
            Assert.Equal(4, Answer(1));
            Assert.False(storing.IsCompleted);
            Answer(3);

            Assert.Equal(2L * Rows, (await Assert.ThrowsAsync<IOException>(() => storing)).Data["Stored"]);
            Assert.Equal(4, _sent.Count);
        });

    [Theory]
    [InlineData(Outcome.NotApplied, 0, Outcome.NotApplied)]
    [InlineData(Outcome.NotApplied, 1, Outcome.Unknown)]
    [InlineData(Outcome.Applied, 0, Outcome.Unknown)]
    [InlineData(Outcome.Applied, 1, Outcome.Unknown)]
    public Task The_outcome_is_that_of_all_rows_and_not_of_one_batch(Outcome ofBatch, int before, Outcome ofAll) =>
        Inline(async () =>
        {
            var storing = Store(Enumerable.Range(0, (before + 2) * Rows));
            if (before > 0)
                Answer(0);

            _sent[before].SetException(new GrainDbException("idempotency_answer_dropped", ofBatch, "no room"));

            var failure = await Assert.ThrowsAsync<GrainDbException>(() => storing);
            Assert.Equal((ofAll, before * Rows), (failure.Outcome, failure.Stored));
        });

    [Fact]
    public Task A_source_that_fails_counts_the_batches_that_were_still_under_way() =>
        Inline(async () =>
        {
            var storing = Store(
                Enumerable.Range(0, 9 * Rows).Select(row => row <= 3 * Rows ? row : throw new IOException("broken"))
            );

            Assert.Equal([3, 3, 3], new[] { 0, 2, 1 }.Select(Answer));

            Assert.Equal(3L * Rows, (await Assert.ThrowsAsync<IOException>(() => storing)).Data["Stored"]);
        });

    /// <summary>Without the runner's context, an answer runs all its consequences before it returns.</summary>
    private static Task Inline(Func<Task> test) => Task.Run(test, TestContext.Current.CancellationToken);

    /// <returns>How many batches have been sent afterwards.</returns>
    private int Answer(int batch)
    {
        _sent[batch].SetResult();
        return _sent.Count;
    }

    private Task<long> Store(IEnumerable<int> keys, bool isInTurn = false) =>
        new BulkWrite(new ScriptedStore(_sent, isInTurn)).StoreAllAsync(
            keys.Select(key => ((Key)$"{key}", key)).ToAsyncEnumerable(),
            (_, _) => "value",
            ttl: null,
            CancellationToken.None
        );

    private sealed class ScriptedStore(List<TaskCompletionSource> sent, bool isInTurn) : IBatchStore
    {
        public bool IsInTurn => isInTurn;

        public bool MayHaveStored => false;

        public void Limit(RowBatch batch) => batch.RowLimit = Rows;

        public Task StoreAsync(RowBatch batch, bool isLast)
        {
            sent.Add(new());
            return sent[^1].Task;
        }
    }
}
