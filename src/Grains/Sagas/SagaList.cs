using System.Text;
using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Sagas.Indexing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Lists sagas, newest first. A list that begins while a node of 0.7.0 is in the cluster has that release's order, and
/// so has one of very many sagas while their index is rebuilt. A page that needs an unreachable region is refused.
/// </summary>
internal sealed class SagaList(IKeyValueStore keys, SagaHomes homes, CatalogCache catalog, TimeProvider time)
{
    private static readonly string[] Names = [.. Enum.GetValues<SagaStatus>().Select(SagaJson.NameOf)];

    public async Task<SagaPage> ListAsync(SagaQuery query, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(time, timeout);
        var maps = homes.Keyspaces;
        string[] names = query.Region is null
            ? [.. maps.Select(map => map.Keyspace.Name).Prepend(SystemKeyspaces.Sagas).Distinct(StringComparer.Ordinal)]
            : [homes.KeyspaceIn(query.Region)];
        if (!SagaCursor.TryParse(query.Cursor, out var place))
            return SagaPage.Failed(SagaCursor.Invalid);
        var position = place is { Part: SagaCursor.ByStart, Resume: { } end } ? Encoding.UTF8.GetString(end) : null;
        if (position is null && place.Part >= UnorderedSagasPage.Parts * names.Length)
            return SagaPage.Failed(SagaCursor.Invalid);
        if ((Validate(query) ?? homes.CheckRegion(query.Region)) is { } invalid)
            return SagaPage.Failed(invalid);

        var keyspaces = Array.ConvertAll(names, name => new SagaListReader(keys, name, budget, cancellationToken));
        var view = catalog.Current;
        var isOrdered = string.IsNullOrEmpty(query.Cursor)
            ? view?.AllNodesKnow(NodeRow.FormatOf080) == true
            : position is not null;
        try
        {
            if (isOrdered && await new NewestSagasPage(query, position, view, budget).ReadAsync(keyspaces) is { } page)
                return page;
            return await new UnorderedSagasPage(query).ReadAsync(keyspaces, place, IsRemote);
        }
        catch (GrainDbException exception)
        {
            return SagaPage.Failed(exception.Failure);
        }
        catch (JsonException)
        {
            return SagaPage.Failed(
                Failure.NotApplied(ErrorCode.Internal, "this version cannot read a row of the saga index")
            );
        }

        bool IsRemote(string keyspace) => maps.Any(map => map.Keyspace.Name == keyspace && homes.IsRemote(map));
    }

    private static Failure? Validate(SagaQuery query)
    {
        if (query.Statuses.FirstOrDefault(status => !Names.Contains(status, StringComparer.Ordinal)) is { } unknown)
            return Invalid($"'{unknown}' is not a status; valid ones are {string.Join(", ", Names)}");
        if (query.Version < 1)
            return Invalid($"the version is {query.Version}; it must be a whole number from 1");
        if (query.Prefix?.Length > SagaId.MaxLength)
            return Invalid($"the prefix has {query.Prefix.Length} characters; an id has at most {SagaId.MaxLength}");
        return null;
    }

    private static Failure Invalid(string detail) => Failure.NotApplied(ErrorCode.InvalidRequest, detail);
}
