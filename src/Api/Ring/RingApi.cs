using System.Text.Json.Serialization;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ring;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Ring;

/// <summary>All nodes by name.</summary>
internal sealed record NodeList(IReadOnlyList<NodeView> Nodes)
{
    /// <summary>The lag from which the alert for an index counts too.</summary>
    private const long LateIndexMs = 5_000;

    /// <summary>How the cluster's backups go; null if it has no schedule, and has never tried one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BackupStatus? Backups { get; init; }

    /// <summary>
    /// A sentence for each node whose memory is full, for each index that is far behind, for each setting that must be
    /// the same on all live nodes and is not, and for each problem of the backups.
    /// </summary>
    public IReadOnlyList<string> Warnings =>
        [
            .. Nodes.Select(node => node.MemoryFull).OfType<string>(),
            .. Nodes
                .Where(node => node.Storage?.DamagedReplicas > 0)
                .Select(node => $"node {node.Name} has damaged runs, which wait for a sound copy"),
            .. Nodes
                .SelectMany(node => node.Load?.Indexes ?? [])
                .Where(index => index.LagMs > LateIndexMs)
                .Select(index =>
                    $"index '{index.Name}' of keyspace '{index.Keyspace}' is {index.LagMs / 1000} s behind, so its "
                    + "queries wait or fail; graindb index list says why"
                ),
            .. SettingDifferences.Describe(Nodes.Where(node => node.Live).Select(node => (node.Name, node.Settings))),
            .. BackupWarnings(),
        ];

    private IEnumerable<string> BackupWarnings()
    {
        if (Backups?.LastError is { } error)
            yield return $"the last backup failed: {error}";
        if (Backups?.Damage is { } damage)
            yield return $"a full backup is needed, because {damage}";
        if (Backups?.ShortRetention is [_, ..] keyspaces)
            yield return $"BackupEvery is not below the retention of {string.Join(", ", keyspaces)}, "
                + "so some moments cannot be restored";
        if (Backups is { MissingBackups: > 0 and var count, MissedAt: var missedAt })
            yield return $"the store lacks {count} of the scheduled backups, or they are damaged, as seen at "
                + $"{missedAt:u}; check --backups, and what else deletes files there";
        if (Backups?.ShorterKeep is var (from, to, delay))
            yield return $"BackupKeep was shortened from {Show(from)} to {Show(to)}, so the schedule deletes the older "
                + $"backups in {Math.Ceiling(delay / 3600.0)} h or later; set it back if that is a mistake";
        if (Backups is { HasSecondWriter: true })
            yield return "a cluster that runs on a copy of these disks saves into the same store, so no backups are "
                + "deleted and 'latest' is refused; give the copy its own --backups";
        if (Backups?.Archived is { } archived)
            yield return $"the store has moved {archived} to the archive tier, so no chain that began before them is "
                + "deleted; copy them out of the prefix, and delete them there";
        foreach (var keyspace in Backups?.AwaitingBackup ?? [])
            yield return $"deleted keyspace '{keyspace}' keeps its disk space until the next backup has saved it; "
                + "to erase it unsaved, delete it again with --skip-backup";

        static string Show(long seconds) => DurationText.Format(TimeSpan.FromSeconds(seconds));
    }
}

internal sealed class RingApi(IClusterView cluster, ApiOptions options, IBackups? backups = null)
{
    public async Task<Ok<RingView>> GetRingAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await cluster.GetRingAsync(deadline.Token));
    }

    public async Task<Ok<KeyLocationView>> LocateAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, "keyspace", "key", KeyRequest.Key64Parameter, "replicas");
        var keyspace = KeyAddress.CheckKeyspace(query.Required("keyspace"));
        var key = query.Bytes("key", KeyRequest.Key64Parameter)
            ?? throw BadInput.Request("The query parameter 'key' (or 'key64') is missing.");
        if (KeyDecoder.CheckLength(key) is { } failure)
            throw new GrainDbException(failure);
        var replicas = query.Integer("replicas", RingLimits.DefaultReplicas, 1, RingLimits.MaxReplicas);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await cluster.LocateAsync(keyspace, key, replicas, deadline.Token));
    }

    public async Task<Ok<RingDistributionView>> GetDistributionAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, "keys", "replicas");
        var keys = query.Integer("keys", RingLimits.DefaultSampleKeys, 1, RingLimits.MaxSampleKeys);
        var replicas = query.Integer("replicas", RingLimits.DefaultReplicas, 1, RingLimits.MaxReplicas);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await cluster.GetDistributionAsync(keys, replicas, deadline.Token));
    }

    public async Task<Ok<RingPlanView>> PlanAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var body = await JsonBody.ReadAsync(context, RingJson.Default.RingPlanBody, options.MaxRequestBytes);
        using var deadline = Deadline.Start(context);
        var needsRegion = body.Add?.Exists(node => node is { Region: null }) ?? false;
        var region =
            needsRegion && (await cluster.GetRingAsync(deadline.Token)).Regions is [var only] ? only.Name : null;
        return TypedResults.Ok(await cluster.PlanAsync(body.Bind(region), deadline.Token));
    }

    public async Task<Ok<NodeList>> GetNodesAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        var nodes = await cluster.GetNodesAsync(deadline.Token);
        var status = backups?.GetStatus();

        // The error names paths and the store's address.
        if (status?.LastError is not null && Caller.Of(context) is { Key.Role: not Role.Admin })
            status = status with { LastError = "an API key with the role admin shows why" };
        return TypedResults.Ok(new NodeList(nodes) { Backups = status });
    }

    public async Task<Ok<NodeView>> GetNodeAsync(string name, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        var node = (await cluster.GetNodesAsync(deadline.Token)).FirstOrDefault(node => node.Name == name);
        return node is null
            ? throw BadInput.Of(ErrorCode.NodeNotFound, $"There is no node '{QueryParameters.Shorten(name)}'.")
            : TypedResults.Ok(node);
    }
}
