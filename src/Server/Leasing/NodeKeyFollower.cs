using System.Diagnostics;
using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Shared.Leasing;

namespace GrainDb.Server.Leasing;

/// <summary>Follows a key through the node in this silo.</summary>
internal sealed class NodeKeyFollower(NodeAccess node, string keyspace, byte[] key)
    : KeyFollower<ReadResult>(new NodeLeaseCalls(node))
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    protected override async Task<KeyState<ReadResult>> ReadAsync(CancellationToken cancellationToken)
    {
        var result = await node.ReadAsync(keyspace, key, cancellationToken);
        return new(result.Found ? result : null, result.ReadTimestamp.ToString());
    }

    protected override async IAsyncEnumerable<KeyState<ReadResult>> WatchAsync(
        string from,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var after = Timestamp.TryParse(from, out var timestamp) ? timestamp : throw new UnreachableException();
        var query = new ChangeFeedQuery(keyspace, key, new(after, Delivered: 0, Incarnation: 0), IsConnected: true);
        var opening = await node.RunAsync(
            () => node.Changes.OpenAsync(query, node.Timeout, cancellationToken),
            cancellationToken
        );
        await using var stream = opening.Stream ?? throw new GrainDbException(opening.Failure!);
        while (true)
        {
            ObjectDisposedException.ThrowIf(node.HasStopped, typeof(LocalDatabase));
            var batch = await node.RunAsync(
                () => stream.NextAsync(ProgressInterval, cancellationToken),
                cancellationToken
            );
            if (batch.End is { } end)
                throw new GrainDbException(end);
            foreach (var change in batch.Changes.Where(change => change.Key.Span.SequenceEqual(key)))
                yield return new(change.Deleted ? null : ToResult(change), change.Version.ToString());
        }
    }

    protected override bool HaveSameVersion(ReadResult? left, ReadResult? right) => left?.Version == right?.Version;

    private static ReadResult ToResult(FeedChange change) =>
        new()
        {
            Found = true,
            Version = change.Version,
            ContentType = change.ContentType,
            Value = change.Value,
            ExpiresAt = change.ExpiresAt,
        };
}
