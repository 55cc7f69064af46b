using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Queries;

namespace GrainDb.Engine.Wiring;

/// <summary>A node's queries, and what keeps their indexes.</summary>
internal sealed class QueryParts
{
    public QueryParts(NodeEnvironment host, ReplicaParts replicas, ControlParts control, RequestParts requests)
    {
        Context = requests.Indexes;
        var entries = new IndexKeyspaces(control.Catalog, control.Keyspaces, host.Nodes, host.Log<IndexKeyspaces>());
        Store = new(
            Context,
            control.Requests,
            new(Context, requests.Context),
            new(host.Time, host.Log<SortWarnings>())
        );
        Indexes = new(Context, control.Requests, entries);
        Indexers = new(Context, replicas.Local, host.Log<IndexSupervisor>());
        Loops = [Indexers, new JobDriver(entries, host.Nodes, control.Catalog, host.Control, host.Time, host.Logs)];
    }

    public IndexContext Context { get; }

    public QueryStore Store { get; }

    public IndexDirectory Indexes { get; }

    public IndexSupervisor Indexers { get; }

    public IReadOnlyList<BackgroundLoop> Loops { get; }
}
