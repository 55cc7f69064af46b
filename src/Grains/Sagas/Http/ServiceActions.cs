using GrainDb.Engine.Catalog;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>Registers and lists the actions of HTTP services, by the rules of <see cref="ActionRow"/>.</summary>
internal sealed class ServiceActions(
    SagaServiceRegistry services,
    RegisteredActions registered,
    SagaDefinitions definitions,
    SagaRows rows,
    TimeProvider time
) : IServiceActions
{
    public async Task RegisterAsync(
        string service,
        ServiceAction action,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (ActionRow.WhyNot(action, RequireHttp(service).Actions) is { } invalid)
            throw Refused(service, invalid);
        var stored = await ReadAsync(service, budget, cancellationToken);
        if (stored.Contains(action))
            return;
        if (!definitions.IsUpgraded)
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, "an action can be registered once all nodes run 0.8.0")
            );

        // Another instance of the service may have registered the action, and stored such a definition, meanwhile. So
        // the rows are read again after the definitions.
        var usedBy = action.IsTransactional ? await FindUseAsync(service, action, budget, cancellationToken) : null;
        while (true)
        {
            stored = await ReadAsync(service, budget, cancellationToken);
            if (ActionRow.WhyNotNow(action, stored, usedBy) is { } conflict)
                throw Refused(service, $"action '{action.Name}': {conflict}");
            var condition = stored.Any(each => each.Name == action.Name) ? ConditionKind.None : ConditionKind.NotExists;
            var put = SagaRows.Put(SagaKeys.Action(service, action.Name), ActionRow.Encode(action), condition);
            var result = await rows.WriteAsync(SystemKeyspaces.Sagas, [put], null, mayRepeatStamp: true, budget.Left);
            if (result.Failure is null)
                return;
            if (result.Failure.Code != ErrorCode.VersionMismatch)
                throw new GrainDbException(result.Failure);
        }
    }

    public async Task<IReadOnlyList<ServiceAction>> ListAsync(
        string service,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var configured = RequireHttp(service)
            .Actions.Select(action => new ServiceAction(action.Key, action.Value, IsTransactional: false));
        var stored = await ReadAsync(service, new TimeBudget(time, timeout), cancellationToken);
        return
        [
            .. stored
                .UnionBy(configured, action => action.Name, StringComparer.Ordinal)
                .OrderBy(action => action.Name, StringComparer.Ordinal),
        ];
    }

    private static GrainDbException Refused(string service, string why) =>
        new(Failure.NotApplied(ErrorCode.InvalidRequest, $"service '{SagaLimits.Shorten(service)}': {why}"));

    private HttpSagaService RequireHttp(string service) =>
        services.Find(service) as HttpSagaService
        ?? throw Refused(
            service,
            "it is no HTTP service; give each node its Url in SagaServices, and that address in SagaTargets"
        );

    private async Task<IReadOnlyList<ServiceAction>> ReadAsync(
        string service,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var (failure, actions) = await registered.ReadAsync(service, budget, cancellationToken);
        return failure is null ? actions : throw new GrainDbException(failure);
    }

    /// <summary>Returns the name of a stored definition with this action; null if there is none.</summary>
    private async Task<string?> FindUseAsync(
        string service,
        ServiceAction action,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        byte[]? after = null;
        do
        {
            var page = await definitions.ListAsync(after, SagaQuery.MaxLimit, budget.Left, cancellationToken);
            if (page.Failure is { } failure)
                throw new GrainDbException(failure);
            foreach (var stored in page.Items)
            {
                var definition = SagaDefinitionJson.Read(stored.Name, stored.Version, stored.Definition.Span, out _);
                if (definition?.Steps.Any(step => step.Service == service && step.Action == action.Name) == true)
                    return $"definition {stored.Name} version {stored.Version}";
            }

            after = page.Resume;
        } while (after is not null);

        return null;
    }
}
