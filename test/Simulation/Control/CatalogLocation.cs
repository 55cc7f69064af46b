using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Simulation.Control;

/// <summary>Keeps where the catalog is, and no copy of its rows. Each view of the node passes the checks.</summary>
internal sealed class CatalogLocation(ControlChecks checks, ControlMachine machine) : ICatalogStore
{
    public RangeDescriptor Location => machine.Catalog.MetaRange;

    public Task<bool> Admission { get; } = Task.FromResult(true);

    public void RememberLocation(CatalogSnapshot view)
    {
        checks.OnRead(view);
        machine.Catalog = new(view.Catalog.DatabaseId, view.FindRange(RangeId.Meta)!);
    }

    public void Save(Timestamp version, IReadOnlyList<ScanItem> rows) { }
}
