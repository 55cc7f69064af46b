using System.Runtime.CompilerServices;
using GrainDb.Api.Changes;
using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Interfaces.Changes;

namespace GrainDb.Server.Backend;

/// <summary>One watch through the node in this silo. If the node's feed ends, it opens another where it was.</summary>
internal sealed class NodeFeed(NodeAccess node, ReadView view, Key prefix)
{
    private readonly NodeCall _call = new("watch", view.Keyspace) { IsObserved = false };
    private readonly ulong _hash = FeedCursor.Hash(view.Keyspace, prefix.Bytes.Span);

    /// <summary>The first change comes after the cursor, or after the present if that is null.</summary>
    public async IAsyncEnumerable<WatchEvent<Blob>> ReadAsync(
        string? cursor,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var slice = new TimeSlice();
        var opened = await OpenAsync(cursor, cancellationToken);
        while (true)
        {
            await using (var stream = opened)
            {
                cursor = FeedCursor.Format(_hash, stream.Position);
                for (var wait = TimeSpan.Zero; ; wait = WatchApi.IdleInterval)
                {
                    ThrowIfStopped();
                    var batch = await node.CallAsync(
                        _call,
                        _ => stream.NextAsync(wait, cancellationToken),
                        cancellationToken
                    );
                    if (batch.End is not null)
                        break; // the next opening tells whether the cause lasts
                    foreach (var change in batch.Changes)
                    {
                        var changed = ToChange(change);
                        yield return new(changed, changed.Cursor);
                        await slice.YieldIfOverAsync();
                        cancellationToken.ThrowIfCancellationRequested();
                    }

                    cursor = FeedCursor.Format(_hash, batch.Position);
                    if (batch.Changes.Count == 0)
                        yield return new(Change: null, cursor);
                }
            }

            opened = await ReopenAsync(cursor, cancellationToken);
        }
    }

    private void ThrowIfStopped() =>
        ObjectDisposedException.ThrowIf(node.Host.ApplicationStopped.IsCancellationRequested, typeof(GrainDbClient));

    private Task<IChangeStream> OpenAsync(string? cursor, CancellationToken cancellationToken) =>
        node.CallAsync(
            _call,
            async left =>
            {
                FeedPosition? from = cursor is null ? null : FeedCursor.Parse(cursor, "from", _hash, node.Time);
                var query = new ChangeFeedQuery(view.Keyspace, NodeRequests.ToBound(prefix), from, IsConnected: true);
                var opening = await node.Get<IChangeFeed>().OpenAsync(query, left, cancellationToken);
                return opening.Stream ?? throw new NodeException(opening.Failure!);
            },
            cancellationToken
        );

    /// <summary>A watch that has begun outlasts an outage of any length.</summary>
    private async Task<IChangeStream> ReopenAsync(string cursor, CancellationToken cancellationToken)
    {
        for (var failures = 0; ; failures++)
        {
            await Task.Delay(Backoff.After(failures), cancellationToken);
            ThrowIfStopped();
            try
            {
                return await OpenAsync(cursor, cancellationToken);
            }
            catch (GrainDbException failed) when (failed.Failure.IsTemporary)
            {
                ClientInstruments.CountRetry(_call.Operation, view.Keyspace, failed.Failure);
            }
        }
    }

    private Change<Blob> ToChange(FeedChange change) =>
        new(
            new(change.Key.ToArray()),
            change.Deleted,
            NodeReplies.ToBlob(change.Value, change.ContentType, view.KeepsBytes),
            change.Version.ToString(),
            change.Previous.IsZero ? null : change.Previous.ToString(),
            change.Deleted ? null : NodeReplies.ToExpiry(change.ExpiresAt),
            FeedCursor.Format(_hash, change.Position)
        )
        {
            IsExpired = change.IsExpiry,
            LeaseDigest = change.Deleted ? null : change.LeaseDigest,
        };
}
