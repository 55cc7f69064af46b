using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Records;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Keyspaces;

/// <summary>Creates, adjusts and removes the keyspaces of entries, as <see cref="IndexRows"/> wants them.</summary>
internal sealed partial class IndexKeyspaces(
    ICatalog catalog,
    KeyspaceCatalog keyspaces,
    INodes nodes,
    ILogger<IndexKeyspaces> logger
) : IJob
{
    public RunsOn RunsOn => RunsOn.FirstLiveNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    /// <summary>An index whose region is away must not hold the others up.</summary>
    public int MaxAtOnce => 4;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
        snapshot
            .KeyspaceRows.Select(row => row.Keyspace.Name)
            .Where(name => SystemNames.HasEntries(name) && IndexRows.Adjust(snapshot, name, () => Guid.Empty) is not [])
            .Concat(snapshot.Indexes.Keys.Where(name => snapshot.FindKeyspace(name) is null))
            .Select(StepFor);

    public JobStep StepFor(string entries) =>
        new(entries, stopping => AdvanceAsync(entries, stopping), why => LogUnfinished(logger, entries, why));

    private async Task AdvanceAsync(string entries, CancellationToken stopping)
    {
        var view = await catalog.RefreshAsync(stopping);
        if (view.FindKeyspace(entries) is null && view.Indexes.GetValueOrDefault(entries) is { } index)
            await keyspaces.EnsureAsync(IndexRows.EntriesOf(view, index), stopping);
        else
            await catalog.UpdateAsync(now => IndexRows.Adjust(now, entries, nodes.NewId), stopping);
    }

    [LoggerMessage(
        3400,
        LogLevel.Warning,
        "keyspace {Keyspace} does not follow its index yet: {Reason} (if this repeats, remove that cause)"
    )]
    private static partial void LogUnfinished(ILogger logger, string keyspace, string reason);
}
