using System.Linq.Expressions;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Client;

public sealed partial class Keyspace<T>
{
    /// <summary>Begins a query. It sees only the values that are JSON.</summary>
    /// <param name="prefix">Only keys that begin with this; by default all.</param>
    public Query<T> Query(Key prefix = default) =>
        new(
            new(
                new(prefix.Bytes, Suffix: ""),
                Format.Shape,
                ReadMatchesAsync,
                new(ListMatchesAsync, GetMatchAsync),
                new(Backend, Name, entry => (entry.Key.Quoted, entry.Value))
            )
        );

#pragma warning disable RS0026, RS0027 // Overloads with optional parameters: their fourth parameters tell them apart.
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
        await Backend.Catalog.DeleteIndexAsync(Name, CheckIndexName(name), cancellationToken);

    internal BuildReport? ReportTo(Action<double>? progress, Key prefix) =>
        progress is null ? null : new(progress, token => CountAsync(KeyRange.Prefix(prefix), token));

    internal async Task BuildIndexAsync(
        string name,
        byte[] definition,
        BuildReport? report,
        CancellationToken cancellationToken
    )
    {
        var isReady = await Backend.Catalog.CreateIndexAsync(Name, CheckIndexName(name), definition, cancellationToken);
        await IndexBuild.WaitAsync(
            async () => isReady ? null : await Backend.Catalog.GetBuildProgressAsync(Name, name, cancellationToken),
            report,
            Backend.Time,
            cancellationToken
        );
    }

    /// <summary>A URL resolves dots, so the name <c>..</c> would address the keyspace itself.</summary>
    private static string CheckIndexName(string name) =>
        name is null or "" or "." or ".."
            ? throw new ArgumentException("The name of an index must begin with a letter.", nameof(name))
            : name;

    private async Task<FoundPage<Entry<T>>> ReadMatchesAsync(QueryText text, CancellationToken cancellationToken)
    {
        var page = await QueryAsync(text, cancellationToken);
        return page.With(page.Items.Select(row => Format.ToEntry(row)));
    }

    private async Task<FoundPage<ReadOnlyMemory<byte>>> ListMatchesAsync(
        QueryText text,
        CancellationToken cancellationToken
    )
    {
        var page = await QueryAsync(text, cancellationToken);
        return page.With(page.Items.Select(row => row.Key.Bytes));
    }

    private Task<Entry<T>?> GetMatchAsync(ReadOnlyMemory<byte> key, string asOf, CancellationToken cancellationToken) =>
        ReadAsync(new(key), asOf, cancellationToken);

    private async Task<FoundPage<StoredRow>> QueryAsync(QueryText text, CancellationToken cancellationToken)
    {
        try
        {
            return await Backend.Keys.QueryAsync(View, text.ToBody(), new(text.Prefix), cancellationToken);
        }
        catch (GrainDbException refusal)
            when (RefusalText.Rewrite(refusal.Code, refusal.Detail, text, Format.Shape) is { } detail)
        {
            throw new GrainDbException(refusal.Failure with { Detail = detail });
        }
    }
}
