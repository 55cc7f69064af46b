using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Client.Tests;

public sealed class ParseAheadTests
{
    private int _taken;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(10, ParseAhead.RowsPerBatch)]
    [InlineData(20_000, 4)]
    public async Task It_stays_a_few_batches_ahead_of_its_caller(int valueBytes, int rowsPerBatch)
    {
        await using var batches = ParseAhead.BatchesAsync(Rows(valueBytes), NumberOf).GetAsyncEnumerator(Ending);

        Assert.True(await batches.MoveNextAsync());

        Assert.Equal(Enumerable.Range(0, rowsPerBatch), batches.Current);
        Assert.Equal(ParseAhead.BatchesAtOnce * rowsPerBatch, _taken);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(ParseAhead.RowsPerBatch)]
    [InlineData(1_999)]
    public async Task The_first_failure_comes_after_all_rows_before_it(int failing)
    {
        var read = new List<int>();

        var failure = await Assert.ThrowsAsync<FormatException>(async () =>
        {
            await foreach (var batch in ParseAhead.BatchesAsync(Rows(valueBytes: 1), Parse))
                read.AddRange(batch);
        });

        Assert.Equal(Enumerable.Range(0, failing), read);
        Assert.Equal($"{failing}", failure.Message);

        int Parse(StoredRow row) => NumberOf(row) < failing ? NumberOf(row) : throw new FormatException(row.Version);
    }

    private static int NumberOf(StoredRow row) => int.Parse(row.Version);

    private IEnumerable<StoredRow> Rows(int valueBytes)
    {
        var value = new Blob(new byte[valueBytes], "application/json");
        while (_taken < 2_000)
            yield return new("k", value, $"{_taken++}", ExpiresAt: null, LeaseDigest: null);
    }
}
