using System.Text;
using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Cluster;
using static GrainDb.Simulation.Leases.LeaseCluster;

namespace GrainDb.Simulation.Leases;

/// <summary>Judges leases by all versions of their rows and keys, when all holders are gone.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="calmSince">From then on, keys must go in time.</param>
internal sealed class LeaseJudge(LeaseCluster cluster, TimeSpan calmSince)
{
    public static readonly TimeSpan Lateness = TimeSpan.FromSeconds(2);

    private readonly List<Stay> _stays = [];

    /// <summary>Leases that a reaper ended.</summary>
    public int Expired { get; private set; }

    public int KeysDeleted => _stays.Count(stay => stay.IsDeleted);

    /// <summary>Returns the first broken promise of the run; null if all hold.</summary>
    public string? FindViolation(IEnumerable<LeaseHolder> holders)
    {
        Array.ForEach(Keyspaces, ReadKeys);
        var rows = cluster.Scan(LeaseCluster.Leases);
        return cluster.Nodes.HasFailed ? cluster.Nodes.World.Failures[0]
            : rows is [var row, ..] ? $"'{row}' outlives all holders"
            : _stays.Find(each => each is { Lease: "", IsDeleted: true }) is { } stay
                ? $"{stay.Key} is deleted, and belongs to no lease"
            : holders.SelectMany(holder => holder.Lease is { } lease ? Judge(holder, lease) : []).FirstOrDefault();
    }

    private void ReadKeys(string keyspace)
    {
        cluster.Scan(keyspace); // after it the range has a leader, and no intents
        foreach (var key in Keys.TakeWhile(_ => !cluster.Nodes.HasFailed))
        {
            var versions = cluster.Nodes.VersionsOf(keyspace, Encoding.ASCII.GetBytes(key));
            foreach (var (put, next) in versions.Zip(versions.Skip(1).Append(null)))
            {
                if (put.Value is { } lease)
                    _stays.Add(
                        new(
                            $"{keyspace}/{key}",
                            lease,
                            put.Commit,
                            next?.Commit ?? Timestamp.Max,
                            IsDeleted: next is { Value: null }
                        )
                    );
            }
        }
    }

    private IEnumerable<string> Judge(LeaseHolder holder, LeaseRows lease)
    {
        var life = cluster.LifeOf(lease);
        var end = life.FindIndex(version => version.Value is null);
        var removal = cluster.Nodes.VersionsOf(LeaseCluster.Leases, lease.Ended).Find(version => version.Value is null);
        if (end < 1 || removal is null)
        {
            yield return $"lease {lease.Name} is gone, and was never marked as ended";
            yield break;
        }

        var (renewed, ended) = (TrueTimeOf(life[end - 1].Commit), life[end].Commit);
        if (life.Skip(end).Any(version => version.Value is not null))
            yield return $"lease {lease.Name} lives again";
        if ((long)TrueTimeOf(ended).TotalMilliseconds < (long)holder.ReleasedAt.TotalMilliseconds)
        {
            Expired++;
            if (TrueTimeOf(ended) - renewed < lease.TimeToLive)
                yield return $"lease {lease.Name} ends {TrueTimeOf(ended) - renewed} after its renewal";
        }

        var forgotten = TrueTimeOf(removal.Commit);
        if (forgotten > holder.EndedAt)
            yield return $"the end of lease {lease.Name} is acknowledged, and it has rows";
        var stays = _stays.FindAll(stay => stay.Lease == lease.Name);
        foreach (var stay in stays)
        {
            if (stay.From > ended)
                yield return $"{stay.Key} joins lease {lease.Name}, which has ended";
            if (stay.IsDeleted && TrueTimeOf(stay.To) < TrueTimeOf(ended))
                yield return $"{stay.Key} is deleted, and its lease {lease.Name} lives";
            if (stays.Count(other => other.From <= stay.From && other.To > stay.From) > Profile.MaxLeaseKeys)
                yield return $"lease {lease.Name} has more than {Profile.MaxLeaseKeys} keys";
            if (stay.To == Timestamp.Max || TrueTimeOf(stay.To) > forgotten)
                yield return $"lease {lease.Name} is forgotten, and still has {stay.Key}";
            else if (TrueTimeOf(stay.To) > (renewed > calmSince ? renewed : calmSince) + lease.TimeToLive + Lateness)
                yield return $"{stay.Key} is still there, {TrueTimeOf(stay.To) - renewed} after the last renewal";
        }
    }

    /// <summary>The time for which a key has belonged to a lease, or to none.</summary>
    private sealed record Stay(string Key, string Lease, Timestamp From, Timestamp To, bool IsDeleted);
}
