using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Clients;

/// <summary>
/// Checks that no attempt of a write begins after its <c>GrainDb-Not-After</c>. It also plays a proxy whose queue keeps
/// attempts until the run has been judged, and delivers them then. In every third run that is minutes later.
/// </summary>
/// <param name="cluster">The nodes.</param>
/// <param name="racesLimits">
/// Whether the clients' own attempts have limits too, which end while they are under way. That changes a run, so tests
/// that name a seed leave it out.
/// </param>
internal sealed class LateAttempts(SimulatedCluster cluster, bool racesLimits)
{
    public const string Broken = "begins after its latest time";

    private const int MaxKept = 12;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly Random _random = cluster.World.NewRandom("late attempts");
    private readonly List<(string What, Timestamp NotAfter, Attempt Send)> _kept = [];

    /// <summary>Sends a write. Returns its refusal, or else the timestamp at which it took effect.</summary>
    public delegate ValueTask<(Failure? Failure, Timestamp Version)> Attempt(
        NodeProcess node,
        Timestamp notAfter,
        TimeSpan timeout
    );

    /// <summary>Returns a limit for a client's own attempt, often a very near one; zero for none.</summary>
    public Timestamp DrawLimit(TimeSpan timeout) =>
        racesLimits && _random.Next(3) == 0 ? After(timeout * Math.Pow(_random.NextDouble(), 4)) : Timestamp.Zero;

    /// <summary>Now and then keeps an attempt that is sent now.</summary>
    public void Keep(string what, Attempt send)
    {
        if (_kept.Count < MaxKept && _random.Next(8) == 0)
            _kept.Add((what, After(Timeout), send));
    }

    /// <summary>Judges a write that got its timestamp in the step that checked its limit.</summary>
    public void Judge(string what, Timestamp notAfter, Timestamp version) =>
        cluster.Expect(notAfter.IsZero || version <= notAfter, $"{what} {Broken} {notAfter}, at {version}");

    /// <summary>Delivers the kept attempts to the mended cluster.</summary>
    /// <param name="mayTakeMinutes">False keeps a run short: the attempts are then only seconds late.</param>
    public void Deliver(bool mayTakeMinutes)
    {
        if (_kept.Count == 0 || cluster.HasFailed)
            return;
        var takesMinutes = mayTakeMinutes && _random.Next(3) == 0;
        cluster.Wait(takesMinutes ? TimeSpan.FromMinutes(2 + _random.NextDouble()) : 2 * Timeout);

        // A node whose clock has since jumped back to before a limit is right to take that attempt.
        _kept.RemoveAll(kept => kept.NotAfter >= After(TimeSpan.Zero));
        var (proxy, open) = (new ClientProcess(cluster, "proxy"), _kept.Count);
        foreach (var (what, notAfter, send) in _kept)
        {
            proxy.Start(async () =>
            {
                var answer = await proxy.CallAsync(proxy.AnyNode(), $"late {what}", Timeout, async node => new Answer(
                    await send(node, notAfter, Timeout)
                ));
                if (answer is { Result: (null, var version) })
                    Judge(what, notAfter, version);
                open--;
            });
        }

        cluster.Expect(cluster.Until(() => open == 0, SimulatedCluster.EndsWithin), "a late attempt does not end");
    }

    /// <summary>Goes by the slowest clock, as a client does whose estimate of the database's time is behind.</summary>
    private Timestamp After(TimeSpan limit)
    {
        var offset = cluster.Machines.Min(machine => machine.Clocks.WallOffset + machine.Clocks.Lead);
        var end = Clocks.NodeClock.Beginning + cluster.World.Elapsed + offset + limit;
        return Timestamp.FromParts(end.ToUnixTimeMilliseconds(), ushort.MaxValue);
    }

    private sealed record Answer((Failure? Failure, Timestamp Version) Result);
}
