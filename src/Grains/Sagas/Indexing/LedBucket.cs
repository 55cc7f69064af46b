using GrainDb.Engine.Keys;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>
/// A bucket of sagas in a range that this node leads. Its methods throw a <see cref="GrainDbException"/> if the leader
/// refuses, usually because it no longer leads.
/// </summary>
internal sealed record LedBucket(KeyspaceDescriptor Keyspace, RangeDescriptor Range, RangeLeader Leader, char Name)
{
    private const int RowsPerPage = 500;

    public static IEnumerable<LedBucket> All(SagaHomes homes, LocalRanges local)
    {
        foreach (var map in homes.Keyspaces)
        {
            foreach (var name in SagaKeys.BucketNames)
            {
                var range = map.Find([(byte)name]);
                if (local.Find(range.Id) is { } leader)
                    yield return new(map.Keyspace, range, leader, name);
            }
        }
    }

    /// <summary>Whether the bucket has all rows of <see cref="SagaIndex"/>, and no others.</summary>
    public async Task<bool> IsIndexedAsync() =>
        await ReadAsync(SagaKeys.Indexed(Name), Timestamp.Zero) is { Found: true } mark
        && mark.Value.Span.SequenceEqual(SagaIndexMark.Of(Keyspace));

    public async Task<ReadResult> ReadAsync(byte[] key, Timestamp asOf)
    {
        var read = await Leader.ReadAsync(new RangeRead(key, asOf, Range.Generation));
        return read.Failure is null ? read : throw new GrainDbException(read.Failure);
    }

    /// <summary>Reads the rows with a prefix. Each page is of its own present.</summary>
    /// <param name="prefix">The beginning of the keys.</param>
    /// <param name="keysOnly">Whether to leave the values out.</param>
    /// <param name="end">The first key that is left out; null to read all.</param>
    public async IAsyncEnumerable<ScanResult> ScanAsync(byte[] prefix, bool keysOnly, byte[]? end = null)
    {
        end ??= ScanQuery.EndOfPrefix(prefix)!.Value.ToArray();
        await foreach (var page in Leader.ScanPagesAsync(Range, prefix, end, RowsPerPage, keysOnly))
            yield return page.Failure is null ? page : throw new GrainDbException(page.Failure);
    }

    public async Task WriteAsync(List<KeyWrite> writes)
    {
        if (writes.Count == 0)
            return;
        if ((await Leader.WriteAsync(new RangeWrite([.. writes], Range.Generation))).Failure is { } failure)
            throw new GrainDbException(failure);
    }
}
