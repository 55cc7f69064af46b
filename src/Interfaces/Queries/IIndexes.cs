using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Queries;

/// <summary>
/// Creates, describes and deletes indexes. Calls fail with <see cref="GrainDbException"/>. A change does not begin
/// after its time <c>notAfter</c>, unless that is zero.
/// </summary>
internal interface IIndexes
{
    /// <returns>The definition as it is stored; null if the same one existed.</returns>
    Task<IndexDefinition?> CreateAsync(
        string keyspace,
        IndexDefinition index,
        Timestamp notAfter,
        CancellationToken cancellationToken
    );

    /// <summary>Whether a request for an index would only repeat the definition of one that exists.</summary>
    bool Repeats(IndexDefinition requested, IndexDefinition existing);

    /// <summary>Describes the chosen indexes of a keyspace, in the order of their names.</summary>
    Task<IndexStatus[]> ListAsync(
        string keyspace,
        Func<IndexDefinition, bool> chooses,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Succeeds also if there is no such index.</summary>
    Task DeleteAsync(string keyspace, string name, Timestamp notAfter, CancellationToken cancellationToken);
}

/// <summary>The state of an index.</summary>
/// <param name="Definition">The index.</param>
/// <param name="IsReady">Whether it has all keys.</param>
/// <param name="Lag">How far it is behind the present.</param>
/// <param name="Problem">Why the last step of its indexer failed; null if it did not.</param>
internal sealed record IndexStatus(IndexDefinition Definition, bool IsReady, TimeSpan Lag, string? Problem)
{
    /// <inheritdoc cref="IndexProgress.PassedKeys"/>
    public long PassedKeys { get; init; }

    /// <summary>Whether it is ready, but still lacks entries that an earlier release did not write.</summary>
    public bool IsWidening { get; init; }
}
