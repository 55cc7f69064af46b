using System.Text;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Wiring;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Leases;

/// <summary>
/// A program with one lease. A punctual one renews at a third of the time to live, and must never lose its lease. The
/// others renew at about the moment at which the reaper ends it. The value of a key is the name of its lease, or empty.
/// </summary>
internal sealed class LeaseHolder(SimulatedCluster cluster, ClientProcess process)
{
    public static readonly TimeSpan LongestTimeToLive = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);
    private static readonly CancellationToken None = CancellationToken.None;

    private bool _isStopped;

    /// <summary>Null until it is granted.</summary>
    public LeaseRows? Lease { get; private set; }

    /// <summary>When it asked for the end of its lease.</summary>
    public TimeSpan ReleasedAt { get; private set; } = TimeSpan.MaxValue;

    /// <summary>When that end was acknowledged.</summary>
    public TimeSpan EndedAt { get; private set; } = TimeSpan.MaxValue;

    public int Renewals { get; private set; }

    /// <summary>Puts whose lease was full, or had ended.</summary>
    public int Refusals { get; private set; }

    public void Start() => process.Start(RunAsync);

    public void Stop() => _isStopped = true;

    private async Task RunAsync()
    {
        var timeToLive = LongestTimeToLive - TimeSpan.FromSeconds(process.Random.Next(3));
        if (
            await CallAsync("grant", parts => parts.Leases.GrantAsync(timeToLive, null, Timeout, None))
            is not { Failure: null, Id: var id }
        )
            return;
        Lease = LeaseRows.Of(LeaseCluster.Leases, id);
        process.Start(() => RenewAsync(id, timeToLive, isPunctual: process.Random.Next(3) > 0));
        process.Start(() => PutAsync(id));
        await process.PauseUpToAsync(12);
        if (process.Random.Next(3) == 0 && !_isStopped)
        {
            ReleasedAt = cluster.World.Elapsed;
            process.Start(() => PutOneAsync(id));
            if (await TryEndAsync(id))
                EndedAt = cluster.World.Elapsed;
            await process.PauseAsync(timeToLive); // its renewals and puts must be refused now
        }

        Stop();
    }

    /// <summary>Success has no result of its own, so it travels in an answer.</summary>
    private async Task<bool> TryEndAsync(string id) =>
        await CallAsync("end", async parts => new CallAnswer(
            await parts.Leases.EndAsync(id, Timeout, None),
            Thrown: null
        ))
            is { Result: null };

    private async Task RenewAsync(string id, TimeSpan timeToLive, bool isPunctual)
    {
        for (var (turn, pause) = (process.Random.Next(4), NextPause()); ; turn++)
        {
            await process.PauseAsync(pause);
            if (_isStopped)
                return;
            var node = cluster.Names[turn % cluster.Names.Length];
            var answer = await CallAsync("renew", parts => parts.Leases.RenewAsync(id, Timeout, None), node);
            if (answer is { Failure.Code: ErrorCode.LeaseEnded })
            {
                cluster.Expect(
                    !isPunctual || ReleasedAt <= cluster.World.Elapsed,
                    $"the lease of {process.Name} has ended although it was renewed in time"
                );
                return;
            }

            Renewals += answer is { Failure: null } ? 1 : 0;
            pause = answer is { Failure: null } ? NextPause() : Timeout / 2;
        }

        TimeSpan NextPause() =>
            isPunctual ? timeToLive / 3 : timeToLive + (ReaperDriver.Interval * 2 * process.Random.NextDouble());
    }

    private async Task PutAsync(string id)
    {
        for (; !_isStopped; await process.PauseUpToAsync(3))
            await Task.WhenAll(PutOneAsync(id), PutOneAsync(id));
    }

    /// <summary>Takes a key as a lock, takes it from another lease, or writes it without a lease.</summary>
    private async Task PutOneAsync(string id)
    {
        var (keyspace, key) = (process.Any(LeaseCluster.Keyspaces), process.Any(LeaseCluster.Keys));
        var plain = new KeyWrite(Encoding.ASCII.GetBytes(key), WriteKind.Put, default, "", default, TimeToLive: null);
        var leased = plain with
        {
            Value = Encoding.ASCII.GetBytes(Lease!.Value.Name),
            Condition = new(process.Any([ConditionKind.NotExists, ConditionKind.None]), default),
        };
        var result = await (
            process.Random.Next(6) == 0
                ? CallAsync("put", parts => parts.Keys.WriteAsync(keyspace, plain, default, Timeout, None).AsTask())
                : CallAsync("put with a lease", parts =>
                    parts.Leases.PutAsync(id, keyspace, leased, null, Timeout, None)
                )
        );
        Refusals += result?.Failure?.Code is ErrorCode.LeaseEnded or ErrorCode.InvalidRequest ? 1 : 0;
    }

    private Task<T?> CallAsync<T>(string what, Func<RequestParts, Task<T>> call, string? node = null)
        where T : class =>
        process.CallAsync<T>(node ?? process.AnyNode(), what, Timeout, there => new(call(there.Requests)));
}
