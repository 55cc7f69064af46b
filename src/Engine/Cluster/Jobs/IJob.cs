using GrainDb.Engine.Catalog;

namespace GrainDb.Engine.Jobs;

/// <summary>
/// Work that outlives any one node. Its next steps follow from the catalog and from what nodes report, so after a
/// crash any node can continue. To add a kind, implement this and list it in a part of <c>Node</c>.
/// </summary>
internal interface IJob
{
    RunsOn RunsOn { get; }

    /// <summary>How often the <see cref="JobScheduler"/> asks for steps.</summary>
    TimeSpan Interval { get; }

    /// <summary>Steps begin in their order, so many at a time.</summary>
    int MaxAtOnce => 1;

    /// <summary>The steps that are due. It neither waits nor calls a node.</summary>
    IEnumerable<JobStep> Next(CatalogSnapshot snapshot);
}

internal enum RunsOn
{
    /// <summary>Two nodes may both take themselves for it, so each write must be conditional.</summary>
    FirstLiveNode,

    EachNode,
}
