using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Routing;

/// <summary>About how many bytes of keys and values a letter has.</summary>
internal static class LetterSizes
{
    private const int ItemBytes = 32;

    /// <summary>Null for a request that always keeps its own call.</summary>
    public static long? OfRequest(object? request) =>
        request switch
        {
            AppendRequest append => append.Records.Length,
            RangeWrite write => Sum(write.Writes, Of) + Of(write.Idempotency),
            MergeRequest merge => Sum(merge.Items, static item => item.Key.Length + item.State.Length),
            RangeRead read => read.Key.Length,
            RangePrepare prepare => Of(prepare.Work),
            RangeCommit commit => Of(commit.Work) + Of(commit.Found),
            RangeTransact transact => Of(transact.Request),
            Resolution[] resolutions => (long)resolutions.Length * ItemBytes,
            RangeClaim claim => (claim.Keys.Length + 1L) * ItemBytes,
            RangeDecide => ItemBytes,
            _ => null,
        };

    public static long OfAnswer(object? answer) =>
        answer switch
        {
            ReadResult read => read.Value.Length,
            TransactResult result => Of(result),
            PrepareResult prepared => Of(prepared.Found),
            RangeCommitResult committed => Of(committed.Found),
            _ => 0,
        };

    private static long Of(KeyWrite write) => write.Key.Length + write.Value.Length;

    private static long Of(ScanItem item) => item.Key.Length + item.Value.Length;

    private static long Of(IdempotencyStamp? stamp) => stamp?.Answer.Length ?? 0;

    private static long Of(TransactionWork work) =>
        Sum(work.Writes, Of)
        + Sum(work.ReadKeys, static key => key.Length)
        + Sum(work.ReadIntervals, static interval => interval.Start.Length + (interval.End?.Length ?? 0))
        + Of(work.Idempotency)
        + (work.Part is { } part ? Of(part.Request) : 0);

    private static long Of(TransactRequest request) =>
        Sum(request.Checks, static check => check.Key.Length + check.Value.Length)
        + Sum(request.Reads, static read => read.Start.Length + (read.End?.Length ?? 0))
        + (
            request.Writes is PackedWrites packed
                ? packed.Bytes.Length
                : Sum(request.Writes, static write => Of(write.Write))
        );

    private static long Of(TransactResult? result) =>
        Sum(result?.Reads ?? [], static found => found.Item is { } item ? Of(item) : Sum(found.Rows ?? [], Of));

    private static long Sum<T>(IReadOnlyList<T> items, Func<T, long> bytesOf)
    {
        var bytes = 0L;
        for (var i = 0; i < items.Count; i++)
            bytes += ItemBytes + bytesOf(items[i]);
        return bytes;
    }
}
