using System.Linq.Expressions;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

public sealed partial class Keyspace<T>
{
    /// <summary>Begins a query. It sees only the values that are JSON.</summary>
    /// <param name="prefix">Only keys that begin with this; by default all.</param>
    public Query<T> Query(Key prefix = default) =>
        new(new(new(prefix.Bytes, Suffix: ""), Format.Shape, ReadMatchesAsync, new(ListMatchesAsync, GetMatchAsync)));

#pragma warning disable RS0026, RS0027 // The released overload keeps its optional parameter.
    /// <summary>Creates an index unless it exists, and waits until it is built, however long that takes.</summary>
    /// <param name="name">1 to 64 of <c>a-z 0-9 - _ .</c>, beginning with a letter.</param>
    /// <param name="prefix">It serves the queries of keys that begin so.</param>
    /// <param name="fields">
    /// One to four members. Or one list, as <c>o => o.Tags</c> or <c>o => o.Lines.Select(line => line.Sku)</c>.
    /// </param>
    /// <param name="cancellationToken">Ends the waiting, but not the build.</param>
    public Task CreateIndexAsync(
        string name,
        Key prefix,
        IReadOnlyList<Expression<Func<T, object?>>> fields,
        CancellationToken cancellationToken = default
    ) => CreateIndexAsync(name, prefix, fields, progress: null, cancellationToken);

    /// <summary>
    /// Creates an index unless it exists, waits until it is built, and tells meanwhile how far it is.
    /// </summary>
    /// <param name="name">1 to 64 of <c>a-z 0-9 - _ .</c>, beginning with a letter.</param>
    /// <param name="prefix">It serves the queries of keys that begin so.</param>
    /// <param name="fields">One to four members, or one list.</param>
    /// <param name="progress">
    /// Gets the share of the keys that the build has passed, up to twice a second, and 1 when the index is ready. The
    /// keys are counted once for this. After a change of the index's leader the share begins again at 0, although the
    /// build goes on where it was.
    /// </param>
    /// <param name="cancellationToken">Ends the waiting, but not the build.</param>
    public Task CreateIndexAsync(
        string name,
        Key prefix,
        IReadOnlyList<Expression<Func<T, object?>>> fields,
        IProgress<double>? progress,
        CancellationToken cancellationToken = default
    ) =>
        new QueryText(prefix.Bytes, Suffix: "").BuildIndexAsync(
            fields,
            Format.Shape,
            definition =>
                BuildIndexAsync(
                    name,
                    definition,
                    ReportTo(progress is null ? null : progress.Report, prefix),
                    cancellationToken
                ),
            refusal => refusal is GrainDbException { Code: "index_exists" }
        );
#pragma warning restore RS0026, RS0027

    /// <summary>Deletes an index, whether or not it exists.</summary>
    public async Task DeleteIndexAsync(string name, CancellationToken cancellationToken = default) =>
        (
            await _transport.SendAsync(
                Call.WriteAgain(HttpMethod.Delete, IndexPath(name)).Named("delete_index", Name),
                cancellationToken
            )
        ).Require();

    /// <summary>Reads a page of a query as entries.</summary>
    /// <param name="body">The query as JSON.</param>
    /// <param name="prefix">That of the query, whose leader gets the request.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    internal async Task<FoundPage<Entry<T>>> QueryAsync(byte[] body, Key prefix, CancellationToken cancellationToken)
    {
        var call = QueryCall(body, prefix).Exact(Format.IsExact).AcceptingRows();
        var answer = await _transport.SendAsync(call, cancellationToken);
        var page = answer.Read(WireJson.Default.QueryPage);
        return ToFoundPage<Entry<T>>(page, [.. answer.ReadEntries(page.Items ?? [], Format)]);
    }

    /// <summary>The same with the rows of JSON, which can lack their values, and have each on one line.</summary>
    internal async Task<FoundPage<TItem>> QueryJsonAsync<TItem>(
        byte[] body,
        Key prefix,
        Converter<RowDocument, TItem> convert,
        CancellationToken cancellationToken
    )
    {
        var answer = await _transport.SendAsync(QueryCall(body, prefix), cancellationToken);
        var page = answer.Read(WireJson.Default.QueryPage);
        return ToFoundPage(page, page.Items?.ConvertAll(convert) ?? []);
    }

    internal BuildReport? ReportTo(Action<double>? progress, Key prefix) =>
        progress is null ? null : new(progress, token => CountAsync(KeyRange.Prefix(prefix), token));

    internal async Task BuildIndexAsync(
        string name,
        byte[] definition,
        BuildReport? report,
        CancellationToken cancellationToken
    )
    {
        var path = IndexPath(name);
        var created = Passed(await SendAsync(Call.WriteAgain(HttpMethod.Put, path, definition, "application/json")));
        await IndexBuild.WaitAsync(
            async () => created is null ? null : Passed(await GetAsync()),
            report,
            _transport.Time,
            cancellationToken
        );

        static long? Passed(Answer answer) =>
            answer.Read(WireJson.Default.IndexDocument) is { State: not "ready" } index ? index.PassedKeys : null;

        Task<Answer> GetAsync() => SendAsync(Call.Harmless(HttpMethod.Get, path));

        Task<Answer> SendAsync(Call call) => _transport.SendAsync(call.Named("create_index", Name), cancellationToken);
    }

    /// <summary>A URL resolves dots, so the name <c>..</c> would address the keyspace itself.</summary>
    internal string IndexPath(string name) =>
        name is null or "" or "." or ".."
            ? throw new ArgumentException("The name of an index must begin with a letter.", nameof(name))
            : $"/v1/keyspaces/{UrlPath.Segment(Name)}/indexes/{UrlPath.Segment(name)}";

    private static FoundPage<TItem> ToFoundPage<TItem>(QueryPage page, List<TItem> items) =>
        new(items, page.Count, page.Cursor, page.ReadTimestamp)
        {
            Index = page.Index,
            Examined = page.Examined,
            PassedOver = page.PassedOver,
            Groups = page.Sum is { } sum
                ? [new("null", page.Count, sum, page.Skipped)]
                : page.Groups?.ConvertAll(each => new FoundGroup(
                    each.Value.GetRawText(),
                    each.Count,
                    each.Sum,
                    each.Skipped
                ))
                    ?? [],
        };

    private Call QueryCall(byte[] body, Key prefix) =>
        Call.Harmless(HttpMethod.Post, $"/v1/query/{UrlPath.Segment(Name)}", body, "application/json", _session)
            .With("GrainDb-Consistency", _level.Header)
            .Named("query", Name)
            .ScanningFrom(LeaderOfRead(prefix));

    private Task<FoundPage<Entry<T>>> ReadMatchesAsync(QueryText text, CancellationToken cancellationToken) =>
        RewritingRefusalAsync(text, QueryAsync(text.ToBody(), new(text.Prefix), cancellationToken));

    private Task<FoundPage<ReadOnlyMemory<byte>>> ListMatchesAsync(QueryText text, CancellationToken cancellationToken)
    {
        return RewritingRefusalAsync(text, ListAsync());

        async Task<FoundPage<ReadOnlyMemory<byte>>> ListAsync()
        {
            var call = QueryCall(text.ToBody(), new(text.Prefix)).AcceptingRows();
            var answer = await _transport.SendAsync(call, cancellationToken);
            var page = answer.Read(WireJson.Default.QueryPage);
            return ToFoundPage(page, answer.ReadKeys(page.Items ?? []).Select(key => key.Bytes).ToList());
        }
    }

    private Task<Entry<T>?> GetMatchAsync(ReadOnlyMemory<byte> key, string asOf, CancellationToken cancellationToken) =>
        GetAsync(new(key), $"asOf={asOf}", cancellationToken);

    private async Task<FoundPage<TItem>> RewritingRefusalAsync<TItem>(QueryText text, Task<FoundPage<TItem>> reading)
    {
        try
        {
            return await reading;
        }
        catch (GrainDbException refusal)
            when (RefusalText.Rewrite(refusal.Code, refusal.Detail, text, Format.Shape) is { } detail)
        {
            throw new GrainDbException(refusal.Failure with { Detail = detail });
        }
    }
}
