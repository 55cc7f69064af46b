using GrainDb.Api.Keys;
using GrainDb.Api.Queries;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Queries;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Queries;
using static GrainDb.Server.Backend.NodeReplies;
using static GrainDb.Server.Backend.NodeRequests;

namespace GrainDb.Server.Backend;

/// <summary>Strong keys through the node in this silo.</summary>
internal sealed class NodeKeys(NodeAccess node) : IKeyBackend
{
    public ValueTask<KeyRead> GetAsync(ReadView view, Key key, string? asOf, CancellationToken cancellationToken)
    {
        // The state machines of a call would add a third to the time of a get at the leader.
        if (
            asOf is null
            && view.Session is null
            && node.MayCallDirectly
            && !cancellationToken.IsCancellationRequested
            && node.Keys.TryRead(view.Keyspace, key.Bytes) is { } atOnce
        )
            return new(ToKeyRead(key, atOnce, view.KeepsBytes));
        return ReadAsync("get", view, key, asOf, cancellationToken);
    }

    public async Task<bool> ExistsAsync(ReadView view, Key key, CancellationToken cancellationToken) =>
        (await ReadAsync("exists", view with { KeepsBytes = false }, key, asOf: null, cancellationToken)).Row
            is not null;

    public Task<WriteReply> WriteAsync(
        KeyChange change,
        KeyCondition condition,
        Session? session,
        CancellationToken cancellationToken
    )
    {
        var call = new NodeCall(change.Operation, change.Key.Keyspace, change.Key.Key);
        return node.CallAsync(call, WriteOnceAsync, cancellationToken);

        async ValueTask<WriteReply> WriteOnceAsync(TimeSpan left)
        {
            CheckSession(session);
            var asked = ToWrite(change, condition);
            var (keyspace, write, _) = asked;

            // The store gives the write an id, by which it repeats it if its leader dies.
            var result = asked.Lease is { } lease
                ? await node.Get<ILeaseStore>().PutAsync(lease, keyspace, write, null, left, cancellationToken)
                : await node.Keys.WriteAsync(keyspace, write, new(WriteLevel.Quorum, null), left, cancellationToken);
            if (result.Failure is { Code: ErrorCode.VersionMismatch, Outcome: NodeOutcome.NotApplied } mismatch)
                return new(Version: null, LeaseDigest: null, NodeAccess.Translate(mismatch, call));
            Advance(session, result.OrThrow().Version);
            return new(result.Version.ToString(), result.LeaseDigest, Mismatch: null);
        }
    }

    public Task<StoredPage> ScanAsync(ReadView view, PageRequest request, CancellationToken cancellationToken) =>
        node.CallAsync(new("scan", view.Keyspace), left => NodeRequests.ScanAsync(view, request, async query =>
                {
                    var page = await node.Keys.ScanAsync(
                        view.Keyspace,
                        query,
                        ToConsistency(view),
                        left,
                        cancellationToken
                    );
                    Advance(view.Session, page.ReadTimestamp);
                    return page;
                }), cancellationToken);

    public Task<IntervalStep> CountAsync(
        ReadView view,
        KeyRange range,
        string? asOf,
        string? cursor,
        CancellationToken cancellationToken
    ) =>
        node.CallAsync<IntervalStep>(
            new("count", view.Keyspace),
            async left =>
            {
                var interval = ToInterval(range) with { AsOf = AsOf.Parse(asOf, node.Time) };
                var counting = new RangeCount(node.Keys, view.Keyspace, interval, ToConsistency(view));
                var (count, snapshot, next) = await counting.StepAsync(cursor, left, cancellationToken);
                Advance(view.Session, snapshot);
                return new(count, next, snapshot.ToString());
            },
            cancellationToken
        );

    public Task<IntervalStep> DeleteAsync(
        ReadView view,
        KeyRange range,
        string? cursor,
        CancellationToken cancellationToken
    ) =>
        node.CallAsync<IntervalStep>(
            new("delete_range", view.Keyspace),
            async left =>
            {
                CheckSession(view.Session);
                KeyAddress.RefuseSystem(view.Keyspace);
                var interval = ToInterval(range);
                RangeDeletion.RefuseMistakes(
                    interval,
                    range.End?.Bytes.IsEmpty == true,
                    range.IsAll ? null : "use KeyRange.All"
                );
                if (cursor is not null)
                    interval = interval with { ResumeKey = Convert.FromBase64String(cursor) };
                var page = await node.Transactions.DeleteRangeAsync(
                    view.Keyspace,
                    interval,
                    stamp: null,
                    asked => asked,
                    left,
                    cancellationToken
                );
                Advance(view.Session, page.Timestamp);
                var next = page.ResumeKey is { } resume ? Convert.ToBase64String(resume) : null;
                return new(page.Deleted, next, ReadTimestamp: null);
            },
            cancellationToken
        );

    public Task<FoundPage<StoredRow>> QueryAsync(
        ReadView view,
        byte[] query,
        Key prefix,
        CancellationToken cancellationToken
    ) =>
        node.CallAsync<FoundPage<StoredRow>>(
            new("query", view.Keyspace),
            async left =>
            {
                var asked = QueryBinder.BindQuery(view.Keyspace, query, caller: null, node.Time) with
                {
                    Consistency = ToConsistency(view),
                };
                var result = await QueryApi.ReadAsync(node.Get<IQueries>(), asked, left, cancellationToken);
                var (page, next, index) = result;
                Advance(view.Session, page.ReadTimestamp);
                return new(
                    [.. page.Items.Select(item => ToRow(item, view.KeepsBytes))],
                    page.Figures.Matched,
                    QueryCursor.Format(next, asked),
                    page.ReadTimestamp.ToString()
                )
                {
                    Index = index,
                    Examined = page.Figures.Examined,
                    Groups =
                    [
                        .. result.Groups.Select(each => new FoundGroup(
                            each.Value,
                            each.Totals.Count,
                            each.Totals.Sum,
                            each.Totals.Skipped
                        )),
                    ],
                };
            },
            cancellationToken
        );

    public async Task<(IEnumerable<HistoricVersion<Blob>> Versions, string? Cursor)> HistoryAsync(
        ReadView view,
        Key key,
        string? cursor,
        CancellationToken cancellationToken
    )
    {
        var page = await node.CallAsync(new("history", view.Keyspace, key), ReadPageAsync, cancellationToken);
        var versions = page.Versions.Select(item => new HistoricVersion<Blob>(
            item.Version.ToString(),
            item.Version.ToTime(),
            item.Deleted,
            ToBlob(item.Value, item.ContentType, view.KeepsBytes),
            ToExpiry(item.ExpiresAt)
        )
        {
            LeaseDigest = item.LeaseDigest,
        });
        return (versions, page.HasMore ? page.Versions[^1].Version.ToString() : null);

        async ValueTask<HistoryResult> ReadPageAsync(TimeSpan left)
        {
            var query = HistoryQuery.First with { Before = cursor is null ? Timestamp.Zero : ToVersion(cursor) };
            var result = await node.Keys.HistoryAsync(view.Keyspace, ToBytes(key), query, left, cancellationToken);
            return result.Failure is { } failure
                ? throw new NodeException(GoneCursor.Of(failure, view.Keyspace, continues: cursor is not null))
                : result;
        }
    }

    public IAsyncEnumerable<WatchEvent<Blob>> WatchAsync(
        ReadView view,
        Key prefix,
        string? from,
        CancellationToken cancellationToken
    ) => new NodeFeed(node, view, prefix).ReadAsync(from, cancellationToken);

    private ValueTask<KeyRead> ReadAsync(
        string operation,
        ReadView view,
        Key key,
        string? asOf,
        CancellationToken cancellationToken
    ) =>
        node.CallHereAsync<KeyRead>(
            new(operation, view.Keyspace, key),
            async left =>
            {
                var snapshot = AsOf.Parse(asOf, node.Time);
                var read = await node.Keys.ReadAsync(
                    view.Keyspace,
                    ToBytes(key),
                    snapshot,
                    ToConsistency(view),
                    left,
                    cancellationToken
                );
                Advance(view.Session, read.OrThrow().ReadTimestamp);
                return ToKeyRead(key, read, view.KeepsBytes);
            },
            cancellationToken
        );
}
