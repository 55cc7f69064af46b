using System.Linq.Expressions;
using GrainDb.Client.Core.Queries;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Server;

public sealed partial class LocalKeyspace<T>
{
    /// <summary>Begins a query. It sees only the values that are JSON, and every acknowledged write.</summary>
    /// <param name="prefix">Only keys that begin with this; by default all.</param>
    public LocalQuery<T> Query(string prefix = "") =>
        new(
            new(
                new(KeyText.Encode(prefix), Suffix: ""),
                Format.Shape,
                (text, token) => ReadMatchesAsync(text, Format.Read, token),
                new((text, token) => ReadMatchesAsync(text, row => row.Key, token), GetMatchAsync)
            )
        );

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
        string prefix,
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
        string prefix,
        IReadOnlyList<Expression<Func<T, object?>>> fields,
        IProgress<double>? progress,
        CancellationToken cancellationToken = default
    ) =>
        new QueryText(KeyText.Encode(prefix), Suffix: "").BuildIndexAsync(
            fields,
            Format.Shape,
            definition =>
                _node.Queries.BuildIndexAsync(
                    Name,
                    name,
                    definition,
                    progress is null
                        ? null
                        : new(progress.Report, token => CountAsync(LocalKeyRange.Prefix(prefix), token)),
                    cancellationToken
                ),
            refusal => refusal is Interfaces.Errors.GrainDbException { Failure.Code: ErrorCode.IndexExists }
        );
#pragma warning restore RS0026, RS0027

    /// <summary>Deletes an index, whether or not it exists.</summary>
    public Task DeleteIndexAsync(string name, CancellationToken cancellationToken = default) =>
        _node.Queries.DeleteIndexAsync(Name, name, cancellationToken);

    private async Task<LocalEntry<T>?> GetMatchAsync(
        ReadOnlyMemory<byte> key,
        string asOf,
        CancellationToken cancellationToken
    ) =>
        Format.Read(
            KeyText.Decode(key),
            await _node.ReadAsync(Name, key.ToArray(), new(Convert.ToUInt64(asOf, 16)), cancellationToken)
        );

    private async Task<FoundPage<TItem>> ReadMatchesAsync<TItem>(
        QueryText text,
        Func<ScanItem, TItem> convert,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await _node.Queries.ReadAsync(Name, text.ToBody(), convert, cancellationToken);
        }
        catch (GrainDbException refusal)
            when (RefusalText.Rewrite(refusal.Code, refusal.Detail, text, Format.Shape) is { } detail)
        {
            throw new GrainDbException(refusal.Failure with { Detail = detail });
        }
    }
}
