using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Keys;

/// <summary>The requests for the registrations of unique rules. <see cref="UniqueRows"/> decides each change.</summary>
internal sealed class UniqueDirectory(
    ICatalog catalog,
    MetaRequests requests,
    UniqueBarrier barrier,
    INodes nodes,
    HybridLogicalClock clock,
    TimeProvider time
) : IUniqueRules
{
    /// <summary>The catalog often has no leader during an upgrade, and writes under a rule must go on.</summary>
    private static readonly TimeSpan UpgradeRefreshTimeout = TimeSpan.FromMilliseconds(200);

    private static readonly UniqueRuleStatus AwaitsUpgrade = new(Rule: null, AwaitsUpgrade: true);

    private readonly NodeClocks _clocks = new(nodes, time);

    public async Task<IReadOnlyList<UniqueRegistration>> ListAsync(string keyspace, CancellationToken cancellationToken)
    {
        var view = await requests.RefreshUnlessCutOffAsync(cancellationToken);
        return RequireKeyspace(view, keyspace).Keyspace.UniqueRules ?? [];
    }

    public async Task<UniqueRuleStatus> GetAsync(string keyspace, string name, CancellationToken cancellationToken)
    {
        if (catalog.Current is { } last && last.FindActive(keyspace) is { } map)
        {
            if (UniqueRows.Find(map, name) is { IsVerified: true } verified)
                return new(verified);
            if (!IsUpgraded(last) && !await requests.TryRefreshAsync(UpgradeRefreshTimeout, cancellationToken))
                return AwaitsUpgrade;
            if (!IsUpgraded(catalog.Current))
                return AwaitsUpgrade;
        }

        var view = await requests.RefreshUnlessCutOffAsync(cancellationToken);
        return new(UniqueRows.Find(RequireKeyspace(view, keyspace), name), !IsUpgraded(view));
    }

    public async Task<UniqueRuleStatus> RegisterAsync(
        string keyspace,
        UniqueRegistration rule,
        Timestamp notAfter,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        await ChangeAsync(
            keyspace,
            rule.Name,
            (view, map) => IsUpgraded(view) ? UniqueRows.Register(view, map, rule) : null,
            notAfter,
            cancellationToken
        );

        // The ticket is of the view by which this decides, so a suspension after that view outdates it.
        var view = await requests.RefreshAsync(cancellationToken);
        var map = RequireKeyspace(view, keyspace);
        var present = UniqueRows.Find(map, rule.Name);
        if (present is not { IsSuspended: false })
            return new(present, !IsUpgraded(view));
        if (present.IsEnforced)
            await barrier.PassAsync(view, map.Keyspace, present.Prefix, budget, cancellationToken);
        return new(present) { Ticket = view.Version };
    }

    public async Task<UniqueRuleStatus> CompleteAsync(
        string keyspace,
        string name,
        Timestamp ticket,
        CancellationToken cancellationToken
    )
    {
        // Above the commits of all reservations, whichever nodes have drawn their timestamps.
        var others = await _clocks.ReadAsync() ?? clock.Now().Add(clock.MaxOffset);
        var now = Timestamp.Later(others, clock.Now());
        return await ChangeAsync(
            keyspace,
            name,
            (_, map) => UniqueRows.Complete(map, name, ticket, now),
            notAfter: default,
            cancellationToken
        );
    }

    public Task<UniqueRuleStatus> SuspendAsync(
        string keyspace,
        string name,
        Timestamp notAfter,
        CancellationToken cancellationToken
    ) => ChangeAsync(keyspace, name, (view, map) => UniqueRows.Suspend(view, map, name), notAfter, cancellationToken);

    public Task DropAsync(string keyspace, string name, Timestamp notAfter, CancellationToken cancellationToken) =>
        ChangeAsync(keyspace, name, static (_, _) => null, notAfter, cancellationToken);

    /// <summary>A node of 0.7.0 does not enforce a registration, and drops it when it writes the row.</summary>
    private static bool IsUpgraded(CatalogSnapshot view) => view.AllNodesKnow(NodeRow.FormatOf080);

    private static KeyspaceMap RequireKeyspace(CatalogSnapshot view, string keyspace)
    {
        var map = view.FindActive(keyspace) ?? throw new GrainDbException(KeyRoute.NoKeyspace(keyspace));
        return KeyRoute.CheckFamily(map) is { } eventual ? throw new GrainDbException(eventual) : map;
    }

    /// <summary>
    /// Gives a name the rule that a decision returns, or none. This node can check <paramref name="notAfter"/> itself,
    /// because the write holds only if the catalog is still as it was before the check.
    /// </summary>
    private async Task<UniqueRuleStatus> ChangeAsync(
        string keyspace,
        string name,
        Func<CatalogSnapshot, KeyspaceMap, UniqueRegistration?> decide,
        Timestamp notAfter,
        CancellationToken cancellationToken
    )
    {
        var status = await requests.UpdateAsync(Decide, cancellationToken);
        await SuccessionCalls.AnnounceAsync(nodes, time);
        return status;

        MetaUpdate<UniqueRuleStatus> Decide(CatalogSnapshot view)
        {
            var map = RequireKeyspace(view, keyspace);
            var rule = decide(view, map);
            if (ReferenceEquals(rule, UniqueRows.Find(map, name)))
                return new(new(rule));
            return NotAfter.Check(clock.Now(), stamp: null, notAfter) is { } untimely
                ? throw new GrainDbException(untimely)
                : new(new(rule), [UniqueRows.With(map, name, rule)]);
        }
    }
}
