using System.Text.Json;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// The keyspace that a program asks for at each start. If it exists with other settings, either the program's wish has
/// never been met, or an operator has changed them since, as by a failover or on a full disk. The wish must not be
/// dropped in the first case, and the program must still start in the second.
/// </summary>
/// <param name="Name">The keyspace.</param>
/// <param name="Kind">What it stores.</param>
/// <param name="Regions">Its home and its readers, or the regions of an eventual keyspace. Empty to name none.</param>
/// <param name="Retention">Null to name none.</param>
internal sealed record KeyspaceDeclaration(
    string Name,
    KeyspaceKind Kind,
    IReadOnlyList<string> Regions,
    TimeSpan? Retention
)
{
    /// <summary>Whether a provider of Orleans asks. Their keyspaces have a shorter retention by default.</summary>
    public bool IsOfProvider { get; init; }

    public async Task EnsureAsync(ICatalogBackend catalog, CancellationToken cancellationToken)
    {
        var settings = KeyspaceRequest.Write(KeyspaceRequest.PolicyOf(Kind), Regions, Retention);
        KeyspaceDocument? existing;
        try
        {
            await catalog.CreateKeyspaceAsync(Name, settings, cancellationToken);
            return;
        }
        catch (GrainDbException refusal) when (refusal.Code is Failure.KeyspaceExists or Failure.Forbidden)
        {
            // The database also refuses if only settings differ. An API key that is no operator's then gets forbidden.
            existing = await FindAsync(catalog, refusal, cancellationToken);
            if (existing is null || KeyspaceRequest.KindOf(existing.Conflict) != Kind)
                throw;
        }

        RequireRegions(existing);
        await RaiseRetentionAsync(catalog, existing, cancellationToken);
    }

    /// <summary>Raises a retention that still has its default. Any other is somebody's choice, and stays.</summary>
    public async Task RaiseRetentionAsync(
        ICatalogBackend catalog,
        KeyspaceDocument existing,
        CancellationToken cancellationToken
    )
    {
        TimeSpan? present = existing.Retention switch
        {
            "1h" => TimeSpan.FromHours(1),
            "10m" when IsOfProvider || existing.Generation == 1 => TimeSpan.FromMinutes(10),
            _ => null,
        };
        if (Retention is not { } wanted || present is null || present >= wanted)
            return;
        try
        {
            var patch = KeyspaceRequest.Write(policy: null, regions: [], wanted);
            await catalog.ChangeKeyspaceAsync("set_retention", Name, patch, cancellationToken);
        }
        catch (GrainDbException refusal) when (refusal.Failure.IsTemporary)
        {
            // A full disk refuses a longer retention, and the program must still start. Its next start asks again.
        }
        catch (GrainDbException refusal) when (refusal.Code == Failure.Forbidden)
        {
            var detail =
                $"The keyspace '{Name}' keeps old versions for {existing.Retention}, and the program asks for "
                + $"{wanted}. Its API key may not change that, so an operator must set the retention with "
                + $"PATCH /v1/keyspaces/{Name}.";
            throw new GrainDbException(refusal.Failure with { Detail = detail }, refusal);
        }
    }

    private async Task<KeyspaceDocument?> FindAsync(
        ICatalogBackend catalog,
        GrainDbException refusal,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await catalog.GetKeyspaceAsync(Name, cancellationToken);
        }
        catch (GrainDbException failed) when (refusal.Code == Failure.Forbidden && !failed.Failure.IsTemporary)
        {
            return null;
        }
    }

    /// <summary>
    /// A move, a failover and a restore each raise the generation. So a keyspace with the first one is where it was
    /// created. A program does not move it, because that cannot be cancelled.
    /// </summary>
    private void RequireRegions(KeyspaceDocument existing)
    {
        if (Regions.Count == 0 || existing.Generation > 1 || HasRegions(existing.Regions))
            return;
        throw new GrainDbException(
            Failure.KeyspaceExists,
            Outcome.NotApplied,
            $"The program asks for the keyspace '{Name}' in {string.Join(", ", Regions)}, but it was created with "
                + $"{(existing.Regions is { } regions ? $"the regions {regions}" : "one region")}. "
                + "Move it with graindb keyspace move, or name the regions that it has."
        );
    }

    private bool HasRegions(JsonElement? regions)
    {
        // A keyspace that names no region is in one, and the database does not say in which.
        if (regions is not { } named)
            return Regions.Count == 1;
        if (named.ValueKind == JsonValueKind.Array)
            return Regions.All(region => Has(named, region));
        return named.GetProperty("home").ValueEquals(Regions[0])
            && Regions.Skip(1).All(region => Has(named.GetProperty("readers"), region));

        static bool Has(JsonElement list, string region) => list.EnumerateArray().Any(each => each.ValueEquals(region));
    }
}
