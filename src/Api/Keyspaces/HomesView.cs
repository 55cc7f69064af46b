using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Api.Keyspaces;

/// <summary>The regions of a strong keyspace, in the form in which a request gives them.</summary>
internal sealed record HomesView(
    string Home,
    [property: ClosedSet(typeof(Survival))] string Survive,
    IReadOnlyList<string> Readers,
    IReadOnlyList<HomesView.Rule> Rules
)
{
    /// <summary>The member <c>regions</c> of a keyspace of either family; null if it has none.</summary>
    public static object? Of(KeyspaceRegions? regions) =>
        regions is { Home: { } home }
            ? new HomesView(
                home,
                NameOf(regions.Survive),
                regions.Readers,
                [.. regions.Rules.Select(rule => new Rule(rule.Prefix, rule.Home, NameOf(rule.Survive), rule.Readers))]
            )
            : regions?.Copies.ToArray();

    private static string NameOf(Survival survive) => survive == Survival.Region ? "region" : "node";

    internal sealed record Rule(
        string Prefix,
        string Home,
        [property: ClosedSet(typeof(Survival))] string Survive,
        IReadOnlyList<string> Readers
    );
}
