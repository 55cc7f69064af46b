using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Admin;

/// <summary>Garbage collection has run.</summary>
/// <param name="Collected">
/// Always true: the collection has run, and pending says where it left old versions. A failure returns a problem
/// document instead.
/// </param>
internal sealed record GarbageCollected(bool Collected)
{
    /// <summary>
    /// The strong ranges that may still have versions from before their retention. They were idle, had a new leader, or
    /// kept versions for a transaction, a feed or a backup.
    /// </summary>
    public IReadOnlyList<long> Pending { get; init; } = [];
}

/// <summary>A range whose checkpoint failed.</summary>
/// <param name="Detail">Why.</param>
internal sealed record CheckpointFailure(long Range, string Code, string Detail);

/// <summary>The result of writing all checkpoints.</summary>
/// <param name="Checkpointed">Number of ranges whose checkpoint was written.</param>
/// <param name="Idle">Number of ranges that are not in memory, and so need no checkpoint.</param>
/// <param name="Failed">Ranges whose checkpoint failed.</param>
internal sealed record ClusterCheckpointed(int Checkpointed, int Idle, IReadOnlyList<CheckpointFailure> Failed);

/// <summary>The settings of a node.</summary>
/// <param name="Settings">Values by name. Secrets are redacted.</param>
internal sealed record EffectiveSettings(IReadOnlyDictionary<string, string> Settings);

internal sealed class AdminApi(IClusterView cluster, ApiOptions options)
{
    /// <summary>
    /// Ranges that write a checkpoint at the same time. Few, because checkpoints compete with commits for the disk.
    /// </summary>
    private const int MaxParallelCheckpoints = 4;

    private const string Redacted = "***";

    private static readonly string[] SecretWords =
    [
        "password",
        "pwd",
        "secret",
        "token",
        "apikey",
        "api-key",
        "credential",
    ];

    public async Task<Accepted<GarbageCollected>> CollectGarbageAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.StartLong(context);
        var pending = await cluster.CollectGarbageAsync(deadline.Token);
        return TypedResults.Accepted(
            (string?)null,
            new GarbageCollected(Collected: true) { Pending = [.. pending.Select(range => range.Value)] }
        );
    }

    public async Task<Accepted<ClusterCheckpointed>> CheckpointAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.StartLong(context);
        var ranges = await cluster.GetRangesAsync(keyspace: null, unhealthyOnly: false, deadline.Token);
        var awake = ranges.Where(range => !range.Replicas.All(replica => replica.State == ReplicaState.Idle)).ToList();
        var failed = new List<CheckpointFailure>();
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = MaxParallelCheckpoints,
            CancellationToken = deadline.Token,
        };
        await Parallel.ForEachAsync(awake, parallel, async (range, token) =>
        {
            try
            {
                await cluster.CheckpointAsync(range.Descriptor.Id, token);
            }
            catch (GrainDbException exception)
            {
                var failure = new CheckpointFailure(
                    range.Descriptor.Id.Value,
                    Errors.ErrorTable.Of(exception.Failure.Code).Name,
                    exception.Failure.Detail
                );
                lock (failed)
                    failed.Add(failure);
            }
        });
        failed.Sort((left, right) => left.Range.CompareTo(right.Range));
        return TypedResults.Accepted(
            (string?)null,
            new ClusterCheckpointed(awake.Count - failed.Count, ranges.Count - awake.Count, failed)
        );
    }

    public async Task<Ok<ReplicaCheck>> CheckReplicasAsync(HttpContext context)
    {
        var from = QueryParameters.Read(context, "from").Integer("from", otherwise: 0, least: 0, most: int.MaxValue);
        using var deadline = Deadline.StartLong(context);
        return TypedResults.Ok(await cluster.CheckReplicasAsync(new(from), deadline.Token));
    }

    public async Task<NoContent> AllowWritesAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.StartLong(context);
        await cluster.AllowWritesAsync(deadline.Token);
        return TypedResults.NoContent();
    }

    public Ok<EffectiveSettings> GetConfiguration(HttpContext context)
    {
        QueryParameters.Read(context);
        var settings = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in options.EffectiveConfiguration)
            settings[name] = IsSecret(name) || HoldsSecret(value) ? Redacted : value;
        return TypedResults.Ok(new EffectiveSettings(settings));
    }

    private static bool IsSecret(string name) =>
        Array.Exists(SecretWords, word => name.Contains(word, StringComparison.OrdinalIgnoreCase));

    // A connection string can contain a password.
    private static bool HoldsSecret(string value) =>
        value.Contains("password=", StringComparison.OrdinalIgnoreCase)
        || value.Contains("pwd=", StringComparison.OrdinalIgnoreCase);
}
