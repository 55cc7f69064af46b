using System.Text.Json;

namespace GrainDb.Client.Core.Backend;

/// <summary>A keyspace. A strong one has no conflict policy.</summary>
internal sealed record KeyspaceDocument(
    string Name,
    string? Conflict,
    bool System,
    string? Retention = null,
    long Generation = 0,
    JsonElement? Regions = null
);
