using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>The requests for indexes. A definition is a part of its keyspace's row, and jobs do the rest.</summary>
internal sealed class IndexDirectory(IndexContext context, MetaRequests requests, IndexKeyspaces entries) : IIndexes
{
    private static readonly TimeSpan AnnounceTimeout = TimeSpan.FromMilliseconds(500);

    public async Task<IndexDefinition?> CreateAsync(
        string keyspace,
        IndexDefinition index,
        Timestamp notAfter,
        CancellationToken cancellationToken
    )
    {
        index = index with
        {
            Fields = IndexLayout.Format(QueryParser.ReadFields(index.Fields)),
            Build = context.Nodes.NewId(),
        };
        var stored = await requests.UpdateAsync(Decide, cancellationToken);
        if (!Repeats(index, stored.Definition))
            throw Failed(
                ErrorCode.IndexExists,
                $"index '{index.Name}' exists with another definition; delete it, or choose another name"
            );
        if (stored.Definition.Build != index.Build)
            return null;
        await entries.StepFor(stored.Entries).TryRunAsync(cancellationToken); // if this fails, the job repeats it
        await AnnounceAsync();
        return index;

        MetaUpdate<CatalogIndex> Decide(CatalogSnapshot view)
        {
            var map = QueryStore.RequireKeyspace(view, keyspace);
            return map.Indexes.FirstOrDefault(each => each.Definition.Name == index.Name) is { } existing
                ? new(existing)
                : new(new(map.Keyspace, index), InTime(Add(view, map, index), notAfter));
        }
    }

    public bool Repeats(IndexDefinition requested, IndexDefinition existing) =>
        new IndexLayout(existing).IsSameAs(new(requested));

    public async Task<IndexStatus[]> ListAsync(
        string keyspace,
        Func<IndexDefinition, bool> chooses,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(context.Time, timeout);
        var map = QueryStore.RequireKeyspace(await requests.RefreshUnlessCutOffAsync(cancellationToken), keyspace);
        return await Task.WhenAll(map.Indexes.Where(index => chooses(index.Definition)).Select(DescribeAsync));

        async Task<IndexStatus> DescribeAsync(CatalogIndex index)
        {
            var progress = await context.AskAsync(index, Timestamp.Zero, budget.Left / 4, cancellationToken);
            if (progress.Failure is { } failure)
            {
                var stored = await context.ReadStoredAsync(
                    index,
                    isLocalOnly: true,
                    budget.Left / 4,
                    cancellationToken
                );
                progress = (stored ?? progress) with { Problem = failure.Detail };
            }

            var isReady = progress.IsBuilt && progress.IsWide;
            return new(index.Definition, isReady, context.LagOf(progress), progress.Problem)
            {
                PassedKeys = progress.PassedKeys,
                IsWidening = isReady && !progress.IsLenient,
            };
        }
    }

    public async Task DeleteAsync(string keyspace, string name, Timestamp notAfter, CancellationToken cancellationToken)
    {
        await requests.UpdateAsync(Decide, cancellationToken);
        await AnnounceAsync();

        IEnumerable<MetaChange> Decide(CatalogSnapshot view)
        {
            var map = QueryStore.RequireKeyspace(view, keyspace);
            var rest = map.Indexes.Select(index => index.Definition).Where(index => index.Name != name).ToList();
            return rest.Count == map.Indexes.Count ? [] : InTime(IndexRows.With(map, rest), notAfter);
        }
    }

    /// <summary>
    /// This node can check the time itself, because the write holds only if the catalog is still as it was before the
    /// check. So a pause after the check cannot make it undo a later change.
    /// </summary>
    private MetaChange[] InTime(MetaChange change, Timestamp notAfter) =>
        !notAfter.IsZero && NotAfter.Check(context.Clock.Now(), stamp: null, notAfter) is { } untimely
            ? throw new GrainDbException(untimely)
            : [change];

    private static MetaChange Add(CatalogSnapshot view, KeyspaceMap map, IndexDefinition index)
    {
        _ = new QueryParser().ReadIndex(index.Fields); // a new one cannot have the paths that only 0.4.0 took
        if (map.Keyspace.IsSystem)
            throw Failed(ErrorCode.Forbidden, $"keyspace '{map.Keyspace.Name}' belongs to the system");
        if (map.Indexes.Count >= QueryLimits.MaxIndexes)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"keyspace '{map.Keyspace.Name}' has {QueryLimits.MaxIndexes} indexes, which is the limit"
            );
        if (view.KeyspaceRows.Count >= KeyspaceLimits.MaxKeyspaces)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"an index needs a keyspace, and the database has {KeyspaceLimits.MaxKeyspaces}, which is the limit"
            );
        IndexRows.RequireOneRule(map.Keyspace with { Indexes = [index] });
        return IndexRows.With(map, [.. map.Keyspace.Indexes ?? [], index]);
    }

    /// <summary>Spares the other nodes the second until their next refresh. No answer depends on it.</summary>
    private Task AnnounceAsync() => context.Nodes.AnnounceAsync(AnnounceTimeout, context.Time);

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
