using System.ComponentModel;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Api.Keyspaces;

// Only for the OpenAPI document. RegionsBinder and SplitKeyConverter read these member by member.

/// <summary>Where a strong keyspace keeps its data.</summary>
internal sealed record HomesBody(string Home)
{
    [Description("The loss that the data survives; node by default."), ClosedSet(typeof(Survival))]
    public string? Survive { get; init; }

    public IReadOnlyList<string>? Readers { get; init; }

    public IReadOnlyList<HomeRuleBody>? Rules { get; init; }
}

/// <summary>Where the keys with a prefix are kept.</summary>
internal sealed record HomeRuleBody(string Prefix, string Home)
{
    [Description("The loss that the data survives; node by default."), ClosedSet(typeof(Survival))]
    public string? Survive { get; init; }

    public IReadOnlyList<string>? Readers { get; init; }
}

/// <summary>A split key: exactly one of key and key64.</summary>
[OmitsNulls]
internal sealed record SplitKeyObject(string? Key, string? Key64);
