using GrainDb.Engine.Catalog;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Says whether a new saga gets <see cref="SagaState.HasExtendedPaths"/>. Any node may continue a saga, so all nodes
/// must know them.
/// </summary>
internal sealed class SagaPathGate(MetaCache meta)
{
    public bool IsOpen => meta.Current is { } snapshot && snapshot.AllNodesKnow(NodeRow.FormatOf030);

    /// <summary>
    /// Makes sure that <see cref="IsOpen"/> is not false for a definition that needs it, only because this node's view
    /// is old. Another node may have stored the definition already.
    /// </summary>
    /// <returns>Why that is not known; otherwise null.</returns>
    public async Task<Failure?> ConfirmAsync(
        SagaDefinition definition,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        IsOpen
        || definition.FindExtendedPath() is not { } path
        || await meta.TryRefreshAsync(timeout, cancellationToken)
            ? null
            : Failure.NotApplied(
                ErrorCode.Unavailable,
                $"the catalog did not answer, so it is not known whether all nodes can read the path '{path}'"
            );

    /// <summary>Returns why a new definition cannot be stored yet; null if it can.</summary>
    public async Task<Failure?> CheckStorableAsync(
        SagaDefinition definition,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        await ConfirmAsync(definition, timeout, cancellationToken)
        ?? (
            !IsOpen && definition.FindExtendedPath() is { } path
                ? Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"a definition can have the path '{path}' once all nodes run this version"
                )
                : null
        );
}
