using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>
/// Reads the actions that HTTP services have registered. It remembers which of them are transactional, because that
/// never changes. Like definitions, they are read from this region's reader while their home is unreachable.
/// </summary>
internal sealed class RegisteredActions(IKeyValueStore keys)
{
    private readonly ConcurrentDictionary<(string Service, string Action), bool> _transactional = [];

    /// <summary>Returns null for an action that is not registered, or that this node has not read yet.</summary>
    public bool? IsTransactional(string service, string action) =>
        _transactional.TryGetValue((service, action), out var isTransactional) ? isTransactional : null;

    /// <summary>Returns the actions of several services.</summary>
    public async Task<(Failure? Failure, ILookup<string, ServiceAction> ByService)> ReadAsync(
        IEnumerable<string> services,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var all = await Task.WhenAll(
            services.Select(async service => (service, read: await ReadAsync(service, budget, cancellationToken)))
        );
        return (
            all.Select(each => each.read.Failure).FirstOrDefault(failure => failure is not null),
            all.SelectMany(each => each.read.Actions, (each, action) => (each.service, action))
                .ToLookup(each => each.service, each => each.action, StringComparer.Ordinal)
        );
    }

    /// <summary>Returns the actions of a service, ordered by name.</summary>
    public async Task<(Failure? Failure, IReadOnlyList<ServiceAction> Actions)> ReadAsync(
        string service,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var read = await ReadAsync(service, consistency: default, budget, cancellationToken);
        if (read.Failure is not { Code: ErrorCode.RegionUnreachable })
            return read;
        var fromReader = await ReadAsync(service, SagaDefinitions.FromReader, budget, cancellationToken);
        return fromReader is (null, [_, ..]) ? fromReader : read;
    }

    private async Task<(Failure? Failure, IReadOnlyList<ServiceAction> Actions)> ReadAsync(
        string service,
        ReadConsistency consistency,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var prefix = SagaKeys.Action(service, action: "");
        var query = new ScanQuery(
            prefix,
            ScanQuery.EndOfPrefix(prefix),
            Timestamp.Zero,
            KeyLimits.MaxScanLimit,
            Reverse: false,
            KeysOnly: false,
            ResumeKey: null
        );
        var pages = ScanPages.ReadAsync(query, next =>
            keys.ScanAsync(SystemKeyspaces.Sagas, next, consistency, budget.Left, cancellationToken)
        );
        var actions = new List<ServiceAction>();
        await foreach (var page in pages)
        {
            if (page.Failure is { } failure)
                return (SagaRows.ToUnavailable(failure), []);
            actions.AddRange(page.Items.Select(item => ActionRow.Decode(item.Key.Span, item.Value.Span)));
        }

        foreach (var action in actions)
            _transactional[(service, action.Name)] = action.IsTransactional;
        return (null, actions);
    }
}
