using System.Diagnostics;
using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Leasing;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Server.Leasing;

/// <summary>Follows a key through the node in this silo.</summary>
internal sealed class NodeKeyFollower(NodeAccess node, string keyspace, byte[] key)
    : KeyFollower<ReadResult>(new NodeLeaseCalls(node))
{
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
        await foreach (var change in node.WatchAsync(keyspace, key, after, cancellationToken))
        {
            if (change.Key.Span.SequenceEqual(key))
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
            LeaseDigest = change.LeaseDigest,
        };
}
