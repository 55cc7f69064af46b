using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Lets the API describe these routes. <c>Cluster.Tests</c> calls them on real nodes.</summary>
internal sealed class FakeQueries : IQueries, IIndexes
{
    public Task<QueryResult> QueryAsync(QueryRequest request, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<IndexDefinition?> CreateAsync(
        string keyspace,
        IndexDefinition index,
        Timestamp notAfter,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<IndexStatus[]> ListAsync(
        string keyspace,
        Func<IndexDefinition, bool> chooses,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public bool Repeats(IndexDefinition requested, IndexDefinition existing) => throw new NotSupportedException();

    public Task DeleteAsync(string keyspace, string name, Timestamp notAfter, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
