namespace GrainDb.Client.Core.Queries;

/// <summary>Lets a query pass matches without fetching their values, and then fetch the few that it wants.</summary>
/// <param name="ListAsync">Asks the database for one page of a query that has <see cref="QueryText.KeysOnly"/>.</param>
/// <param name="GetAsOfAsync">Reads a key as of a timestamp; null if it did not exist.</param>
internal sealed record KeyReads<TItem>(
    Func<QueryText, CancellationToken, Task<FoundPage<ReadOnlyMemory<byte>>>> ListAsync,
    Func<ReadOnlyMemory<byte>, string, CancellationToken, Task<TItem?>> GetAsOfAsync
);
