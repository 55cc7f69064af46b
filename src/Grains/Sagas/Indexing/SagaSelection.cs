using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>Which sagas a list asks for.</summary>
internal sealed class SagaSelection(SagaQuery query)
{
    private readonly HashSet<SagaStatus> _statuses =
    [
        .. Enum.GetValues<SagaStatus>()
            .Where(status =>
                query.Statuses.Count == 0 || query.Statuses.Contains(SagaJson.NameOf(status), StringComparer.Ordinal)
            ),
    ];

    /// <summary>The groups that can have such sagas.</summary>
    public IReadOnlyList<SagaGroup> Groups => field ??= [.. _statuses.SelectMany(SagaIndex.GroupsWith).Distinct()];

    /// <summary>Whether such sagas can be among the ended ones, or among the live ones.</summary>
    public bool Includes(bool hasEnded) => Groups.Any(group => SagaIndex.HasEnded(group) == hasEnded);

    public bool Matches(SagaIndexRow entry) =>
        _statuses.Contains(entry.Status)
        && (query.Definition is null || entry.Definition == query.Definition)
        && (query.Version is null || entry.Version == query.Version)
        && (query.Step is null || entry.Step == query.Step)
        && (query.Prefix is null || entry.Id.StartsWith(query.Prefix, StringComparison.Ordinal))
        && (query.StartedSince is null || entry.StartedAt >= query.StartedSince)
        && (query.StartedBefore is null || entry.StartedAt < query.StartedBefore);
}
