using System.Net;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;
using GrainDb.Shared;

namespace GrainDb.Client.Remote;

/// <summary>The routes of strong keys.</summary>
internal sealed class HttpKeys(Transport transport) : IKeyBackend
{
    private const string Route = "/v1/kv";

    public async ValueTask<KeyRead> GetAsync(ReadView view, Key key, string? asOf, CancellationToken cancellationToken)
    {
        var call = Read(view, WithAsOf(key.PathBelow(Route, view.Keyspace), asOf), "get")
            .Shareable(LeaderOf(view, key));
        return ToKeyRead(view, key, await transport.SendAsync(call, cancellationToken));
    }

    public async Task<bool> ExistsAsync(ReadView view, Key key, CancellationToken cancellationToken)
    {
        // Not HEAD: its 404 has no body that tells a missing key from a missing keyspace.
        var call = Read(view, key.PathBelow(Route, view.Keyspace), "exists")
            .With("If-None-Match", "*")
            .Shareable(LeaderOf(view, key));
        var answer = await transport.SendAsync(call, cancellationToken);
        return answer.Failure?.Code != Failure.KeyNotFound && answer.Require() is not null;
    }

    public async Task<WriteReply> WriteAsync(
        KeyChange change,
        KeyCondition condition,
        Session? session,
        CancellationToken cancellationToken
    )
    {
        var (keyspace, key) = change.Key;
        var path = Call.WithTimeToLive(key.PathBelow(Route, keyspace), change.Ttl);
        if (change.Lease is { } lease)
            path = Call.WithQuery(path, $"lease={Uri.EscapeDataString(lease)}");
        if (change.UniqueRules is { } rules)
            path = Call.WithQuery(path, $"unique={rules}");
        var method = change.Value is null ? HttpMethod.Delete : HttpMethod.Put;
        var call = Call.Write(method, path, idempotencyKey: null, change.Value?.Bytes, change.Value?.MediaType, session)
            .Named(change.Operation, keyspace)
            .Shareable(change.Key);
        if (condition.Version is { } version)
            call.With("If-Match", $"\"{version}\"");
        if (condition.Exists is { } exists)
            call.With(exists ? "If-Match" : "If-None-Match", "*");

        var answer = await transport.SendAsync(call, cancellationToken);
        if (answer.IsMismatch && condition != default)
            return new(Version: null, LeaseDigest: null, answer.Failure);
        return new(answer.Require().Version, change.Lease is null ? null : answer.LeaseDigest, Mismatch: null);
    }

    public async Task<StoredPage> ScanAsync(ReadView view, PageRequest request, CancellationToken cancellationToken)
    {
        var call = Read(view, PathOfPage(Route, view, request), "scan")
            .ScanningFrom(LeaderOf(view, request.Position), request.Range.IsDescending)
            .AcceptingRows(request.RentsMemory);
        return ToStoredPage(view, await transport.SendAsync(call, cancellationToken));
    }

    public async Task<IntervalStep> CountAsync(
        ReadView view,
        KeyRange range,
        string? asOf,
        string? cursor,
        CancellationToken cancellationToken
    )
    {
        var path = WithAsOf(Call.WithQuery($"/v1/count/{UrlPath.Segment(view.Keyspace)}", BoundsOf(range)), asOf);
        var call = Read(view, Call.WithCursor(path, cursor), "count").ScanningFrom(LeaderOf(view, range.Start));
        var page = (await transport.SendAsync(call, cancellationToken)).Read(WireJson.Default.CountPage);
        return new(page.Count, page.Cursor, page.ReadTimestamp);
    }

    public async Task<IntervalStep> DeleteAsync(
        ReadView view,
        KeyRange range,
        string? cursor,
        CancellationToken cancellationToken
    )
    {
        var path = $"/v1/delete/{UrlPath.Segment(view.Keyspace)}?{(range.IsAll ? "all=true" : BoundsOf(range))}";
        var call = Call.Write(HttpMethod.Post, Call.WithCursor(path, cursor), session: view.Session)
            .Named("delete_range", view.Keyspace)
            .ScanningFrom(new(view.Keyspace, range.Start));
        var page = (await transport.SendAsync(call, cancellationToken)).Read(WireJson.Default.DeletedPage);
        return new(page.Deleted, page.Cursor, ReadTimestamp: null);
    }

    public async Task<FoundPage<StoredRow>> QueryAsync(
        ReadView view,
        byte[] query,
        Key prefix,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await AskAsync(query);
        }
        catch (GrainDbException refusal) when (refusal.Code == "invalid_request" && StrictQuery.IsTyped(query))
        {
            // A node of 0.7.0 refuses the types of members. A query that is wrong otherwise is refused again.
            return await AskAsync(StrictQuery.Of(query));
        }

        async Task<FoundPage<StoredRow>> AskAsync(byte[] body)
        {
            var call = QueryCall(view, body, prefix).Exact(view.KeepsBytes).AcceptingRows();
            var answer = await transport.SendAsync(call, cancellationToken);
            var page = answer.Read(WireJson.Default.QueryPage);
            return page.With<StoredRow>([.. answer.ReadRows(page.Items, view.KeepsBytes)]);
        }
    }

    public async Task<(IEnumerable<HistoricVersion<Blob>> Versions, string? Cursor)> HistoryAsync(
        ReadView view,
        Key key,
        string? cursor,
        CancellationToken cancellationToken
    )
    {
        var call = Call.Harmless(HttpMethod.Get, Call.WithCursor(key.PathBelow("/v1/history", view.Keyspace), cursor))
            .Exact(view.KeepsBytes)
            .Named("history", view.Keyspace);
        var page = (await transport.SendAsync(call, cancellationToken)).Read(WireJson.Default.HistoryPage);
        var versions = page.Versions.Select(row => new HistoricVersion<Blob>(
            row.Version!,
            row.Time,
            row.Deleted,
            row.ReadValue(),
            row.ExpiresAt
        )
        {
            LeaseDigest = row.LeaseDigest,
        });
        return (versions, page.Cursor);
    }

    public IAsyncEnumerable<WatchEvent<Blob>> WatchAsync(
        ReadView view,
        Key prefix,
        string? from,
        CancellationToken cancellationToken
    ) => ChangeFeed.ReadAsync(transport, view, prefix, from, cancellationToken);

    public static Call QueryCall(ReadView view, byte[] query, Key prefix) =>
        Call.Harmless(
                HttpMethod.Post,
                $"/v1/query/{UrlPath.Segment(view.Keyspace)}",
                query,
                "application/json",
                view.Session
            )
            .With("GrainDb-Consistency", view.Level.Header)
            .Named("query", view.Keyspace)
            .ScanningFrom(LeaderOf(view, prefix));

    /// <summary>The path of a page of a scan below a route, with its query.</summary>
    public static string PathOfPage(string route, ReadView view, PageRequest request)
    {
        var path = $"{route}/{UrlPath.Segment(view.Keyspace)}?limit={request.Limit}";
        path = Call.WithQuery(path, BoundsOf(request.Range));
        if (request.Range.IsDescending)
            path += "&reverse=true";
        if (request.KeysOnly)
            path += "&keysOnly=true";
        else if (view.KeepsBytes)
            path += "&exact=true";
        if (request.LeavesSnapshot)
            path += "&snapshot=false";
        return Call.WithCursor(path, request.Cursor);
    }

    public static StoredPage ToStoredPage(ReadView view, Answer answer)
    {
        var page = answer.Read(WireJson.Default.ScanPage);
        return new(
            answer.ReadRows(page.Items, view.KeepsBytes),
            answer.ReadLastKey(page.Items),
            page.Cursor,
            page.ReadTimestamp
        )
        {
            Release = answer.Release,
        };
    }

    public static KeyRead ToKeyRead(ReadView view, Key key, Answer answer)
    {
        var snapshot = answer.Header("GrainDb-Read-Timestamp") is { } timestamp ? Versions.ToNumber(timestamp) : 0;
        if (answer.Failure?.Code == Failure.KeyNotFound)
            return new(Row: null, snapshot);
        if (answer.Require().Status != HttpStatusCode.OK)
            throw new InvalidOperationException(
                $"{view.Keyspace} is an eventual keyspace, and the key {key.Quoted} has several values."
            );
        var value = new Blob(answer.Body, answer.MediaType);
        return new(new(key, value, answer.Version, answer.ExpiresAt, answer.LeaseDigest), snapshot);
    }

    private static string BoundsOf(KeyRange range) =>
        range switch
        {
            { IsAll: true } => "",
            { IsPrefix: true } => $"prefix64={range.Start.ToBase64()}",
            { End: { } end } => $"start64={range.Start.ToBase64()}&end64={end.ToBase64()}",
            _ => $"start64={range.Start.ToBase64()}",
        };

    public static string WithAsOf(string path, string? asOf) =>
        asOf is null ? path : Call.WithQuery(path, $"asOf={Uri.EscapeDataString(asOf)}");

    /// <summary>Null for the weaker levels, for which the nearest replica will do.</summary>
    private static QualifiedKey? LeaderOf(ReadView view, Key key) =>
        view.Level == ReadLevel.Linearizable ? new(view.Keyspace, key) : null;

    private static Call Read(ReadView view, string path, string operation) =>
        Call.Harmless(HttpMethod.Get, path, session: view.Session)
            .With("GrainDb-Consistency", view.Level.Header)
            .Named(operation, view.Keyspace);
}
