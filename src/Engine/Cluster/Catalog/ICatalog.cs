using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// A node's copy of the catalog, and the way to change it. Calls fail with <see cref="GrainDbException"/>.
/// </summary>
internal interface ICatalog
{
    /// <summary>The newest view; null before the first refresh succeeded.</summary>
    CatalogSnapshot? Current { get; }

    /// <summary><see cref="Current"/> has every change that is older than this.</summary>
    TimeSpan Age { get; }

    /// <summary>Why no refresh can succeed while this node's region is cut off; null if one may.</summary>
    Failure? CutOffFailure { get; }

    /// <summary>Which voters the catalog lacks for a majority; null if none is known to.</summary>
    string? MissingVoters { get; }

    /// <summary>The catalog's own range is known even without a view.</summary>
    RangeDescriptor? Find(RangeId range);

    /// <inheritdoc cref="Interfaces.Keyspaces.IKeyspaceDirectory.FindLostKeys"/>
    Failure? FindLostKeys(string name);

    /// <summary>A view that is at least as new as this call.</summary>
    Task<CatalogSnapshot> RefreshAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Writes rows unless the catalog has changed since <paramref name="based"/>, and then refreshes. The stamp of a
    /// request that may be repeated is stored with the rows.
    /// </summary>
    Task<MetaChangeResult> TryChangeAsync(
        CatalogSnapshot based,
        CatalogRow catalog,
        IEnumerable<MetaChange> changes,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    );

    /// <summary>The answer of a request that took effect before, or null.</summary>
    Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(IdempotencyStamp idempotency, CancellationToken cancellationToken);
}
