using GrainDb.Api.Keys;
using GrainDb.Api.Queries;
using GrainDb.Client.Core.Queries;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Server;

/// <summary>
/// Queries and indexes through the node in this silo. It takes the JSON and the cursors of the HTTP API.
/// </summary>
internal sealed class NodeQueries(NodeAccess node, IQueries queries, IIndexes indexes)
{
    public async Task<FoundPage<TItem>> ReadAsync<TItem>(
        string keyspace,
        byte[] body,
        Func<ScanItem, TItem> convert,
        CancellationToken cancellationToken
    )
    {
        var query = QueryBinder.BindQuery(keyspace, body, caller: null, node.Time);
        var result = await node.RunAsync<QueryResult>(
            () => new(QueryApi.ReadAsync(queries, query, node.Timeout, cancellationToken)),
            cancellationToken
        );
        var (page, next, index) = result;
        return new(
            [.. page.Items.Select(convert)],
            page.Figures.Matched,
            QueryCursor.Format(next, query),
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
    }

    public async Task BuildIndexAsync(
        string keyspace,
        string name,
        byte[] body,
        BuildReport? report,
        CancellationToken cancellationToken
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var definition = QueryBinder.BindIndex(name, body);
        await RunAsync(
            deadline => indexes.CreateAsync(keyspace, definition, notAfter: default, deadline.Token),
            Outcome.Unknown,
            cancellationToken
        );
        await IndexBuild.WaitAsync(
            async () =>
                (
                    await RunAsync(
                        deadline => IndexesApi.FindAsync(indexes, keyspace, name, caller: null, deadline),
                        Outcome.NotApplied,
                        cancellationToken
                    )
                )
                    is { IsReady: false } index
                    ? index.PassedKeys
                    : null,
            report,
            node.Time,
            cancellationToken
        );
    }

    public Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return RunAsync(
            async deadline =>
            {
                await indexes.DeleteAsync(keyspace, name, notAfter: default, deadline.Token);
                return true;
            },
            Outcome.Unknown,
            cancellationToken
        );
    }

    private async Task<T> RunAsync<T>(Func<Deadline, Task<T>> call, Outcome ifLate, CancellationToken cancellationToken)
    {
        using var deadline = Deadline.Start(node.Timeout, cancellationToken);
        try
        {
            return await node.RunAsync<T>(() => new(call(deadline)), cancellationToken);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            var code = ifLate == Outcome.Unknown ? ErrorCode.OutcomeUnknown : ErrorCode.Unavailable;
            throw new GrainDbException(new Failure(code, ifLate, "the catalog did not answer in time"));
        }
    }
}
