using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>
/// Follows the cursor of a listing of an eventual keyspace. Any node takes that cursor, so a listing outlasts a node.
/// </summary>
/// <param name="Transport">Where to ask.</param>
/// <param name="Keyspace">Name of the keyspace.</param>
/// <param name="Level">Null for the default of the keyspace.</param>
/// <param name="Prefix">Empty for all keys.</param>
internal sealed record KeyListing(Transport Transport, string Keyspace, EventualLevel? Level, Key Prefix)
{
    private const int RowsPerPage = 1000;
    private const int KeysPerPage = 5000;

    /// <summary>Whether rows have only their key and their context.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Whether JSON values keep their white space.</summary>
    public bool IsExact { get; init; }

    /// <summary>
    /// Whether the keyspace can be listed: false if it is strong, or if the node runs 0.7.0. Unlike a request for the
    /// keyspace's settings, this needs no majority of the catalog.
    /// </summary>
    public async Task<bool> IsPossibleAsync(CancellationToken cancellationToken)
    {
        var answer = await Transport.SendAsync(CallFor(limit: 1, cursor: null), cancellationToken);
        if (answer.Failure?.Code is "unsupported_for_family" or "route_not_found")
            return false;
        answer.Require();
        return true;
    }

    /// <summary>Reads a keyspace of any kind. The content of a data type comes as a JSON value.</summary>
    public IAsyncEnumerable<ListPage> ReadPagesAsync(CancellationToken cancellationToken)
    {
        return ReadAhead.PagesAsync<ListPage>(AskAsync, page => page.Cursor is null, cancellationToken);

        async Task<ListPage> AskAsync(ListPage? before)
        {
            var call = CallFor(KeysOnly ? KeysPerPage : RowsPerPage, before?.Cursor);
            return (await Transport.SendAsync(call, cancellationToken)).Read(WireJson.Default.ListPage);
        }
    }

    /// <summary>Reads a keyspace whose kind the caller knows.</summary>
    /// <param name="type">Its data type, as the API names it; null for plain values.</param>
    /// <param name="read">Returns the content of a key.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <exception cref="InvalidOperationException">The keyspace is of another kind.</exception>
    public async IAsyncEnumerable<KeyValuePair<Key, T>> ReadAsync<T>(
        string? type,
        Func<Key, RowDocument, T> read,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await foreach (var page in ReadPagesAsync(cancellationToken))
        {
            if (page.Type != type)
                throw new InvalidOperationException(
                    $"The keyspace {Keyspace} has {Describe(page.Type)}, not {Describe(type)}."
                );
            foreach (var row in page.Items)
            {
                var key = row.ReadKey();
                yield return new(key, read(key, row));
            }
        }

        static string Describe(string? type) => type is null ? "plain values" : $"the data type {type}";
    }

    private Call CallFor(int limit, string? cursor)
    {
        var path = $"/v1/list/{UrlPath.Segment(Keyspace)}?limit={limit}";
        path = Call.WithQuery(path, Prefix.Bytes.IsEmpty ? "" : $"prefix64={Prefix.ToBase64()}");
        path = Call.WithQuery(path, KeysOnly ? "keysOnly=true" : "");
        return Call.Harmless(HttpMethod.Get, Call.WithCursor(path, cursor))
            .At(Level)
            .Exact(IsExact)
            .Named("list", Keyspace);
    }
}
