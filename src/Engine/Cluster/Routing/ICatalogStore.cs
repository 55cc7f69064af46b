using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>What a node keeps of the catalog over a restart: where it is, and a copy of its rows.</summary>
internal interface ICatalogStore
{
    /// <summary>The last known location of the catalog.</summary>
    RangeDescriptor Location { get; }

    /// <summary>Whether the node may read the catalog. The answer may wait for the node's start.</summary>
    Task<bool> Admission { get; }

    /// <summary>Stores the location that a view names, if it is newer than the known one.</summary>
    void RememberLocation(CatalogSnapshot view);

    /// <summary>Keeps rows that the catalog has just confirmed.</summary>
    void Save(Timestamp version, IEnumerable<ScanItem> rows);
}
