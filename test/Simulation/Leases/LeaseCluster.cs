using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Leases;

/// <summary>
/// Three nodes have the leases and one keyspace of keys. A fourth alone has another keyspace, which can therefore be
/// away while leases end. The wall clocks are true but for whole hours, so a timestamp tells the true time.
/// </summary>
internal sealed class LeaseCluster : IDisposable
{
    public static readonly string Leases = SystemKeyspaces.LeasesOf(null);
    public static readonly string[] Keyspaces = ["replicated", "lonely"];
    public static readonly string[] Keys = ["a", "b", "c", "d", "e", "f", "g", "h"];

    /// <summary>The judge needs all versions, also after clocks have jumped.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromDays(7);

    public LeaseCluster(World world)
    {
        var profile = Profile.WithFixedRanges(nodes: 4);
        Nodes = new(
            world,
            profile with
            {
                Wal = profile.Wal with { ReservedFreeBytes = WalOptions.Default.ReservedFreeBytes },
            }
        );
        Place(SystemKeyspaces.LeasesKeyspace(region: null), 1, 2, 0);
        Place(new() { Name = Keyspaces[0] }, 2, 0, 1);
        Place(new() { Name = Keyspaces[1] }, 3);
        Nodes.RefreshViews();
        Nodes.BeginTroubles();
    }

    public SimulatedCluster Nodes { get; }

    public Machine[] Voters => Nodes.Machines[..3];

    public Machine Lonely => Nodes.Machines[3];

    public RangeId Range => Nodes.Catalog.FindKeyspace(Leases)!.Ranges[0].Id;

    public static TimeSpan TrueTimeOf(Timestamp commit) =>
        new((commit.ToTime() - NodeClock.Beginning).Ticks % TimeSpan.TicksPerHour);

    /// <summary>Waits until the range of leases has a leader.</summary>
    public Machine AwaitLeader()
    {
        Nodes.Expect(
            Nodes.Until(() => Nodes.Leading(Range) is not null, SimulatedCluster.EndsWithin),
            "nobody leads the leases"
        );
        return Nodes.MachineOf(Nodes.Leading(Range) ?? Voters[0].Name);
    }

    public void JumpClocks() =>
        Array.ForEach(Nodes.Machines, machine => machine.Clocks.WallOffset += TimeSpan.FromHours(1));

    /// <summary>The grant, the renewals and the end of a lease.</summary>
    public List<HeldVersion> LifeOf(LeaseRows lease) => Nodes.VersionsOf(Leases, lease.Alive);

    /// <summary>The keys of a keyspace. The scan waits for a leader, and for undecided transactions.</summary>
    public List<string> Scan(string keyspace)
    {
        var keys = new List<string>();
        Nodes.Insist($"a scan of {keyspace}", async node =>
        {
            var all = new ScanQuery(default, null, default, 100, Reverse: false, KeysOnly: true, null);
            keys.Clear();
            do
            {
                var page = await node.Requests.LeaseRanges.ScanAsync(
                    keyspace,
                    all,
                    new(node.Time, Nodes.Profile.CallTimeout),
                    CancellationToken.None
                );
                keys.AddRange(
                    page.Failure is { } failure
                        ? throw new GrainDbException(failure)
                        : page.Items.Select(item => Encoding.ASCII.GetString(item.Key.Span))
                );
                all = all with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
            } while (all.ResumeKey is not null);
        });
        return keys;
    }

    public void Dispose() => Nodes.Dispose();

    private void Place(KeyspaceDescriptor keyspace, params int[] voters) =>
        new PlacedKeyspace(
            keyspace with
            {
                ReplicationFactor = voters.Length,
                Retention = Retention,
            },
            [
                [],
            ],
            _ => voters
        ).CreateIn(Nodes);
}
