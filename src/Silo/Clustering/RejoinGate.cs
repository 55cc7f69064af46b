using System.Net;
using System.Net.Sockets;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership.Starting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Holds back the start of a silo that replaces a lost one, until it reaches the membership table and all active silos.
/// Orleans would not let it in before. And once it had a row, the others would declare it dead again, or it would vote
/// against silos that only it cannot reach.
/// </summary>
internal sealed partial class RejoinGate(
    DetachableTable table,
    ILocalSiloDetails self,
    IOptions<ClusterMembershipOptions> options,
    TimeProvider time,
    ILogger<RejoinGate> logger
) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// After the data directory is open, and before the silo takes the lock (<see cref="MembershipLock"/>) and its
    /// name.
    /// </summary>
    private const int Stage = ServiceLifecycleStage.RuntimeGrainServices - 2;

    private readonly Lock _gate = new();

    /// <summary>
    /// The silo that did not answer last. It is asked first, so that the others get no connection for each attempt.
    /// </summary>
    private volatile SiloAddress? _silent;

    private string? _logged;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(nameof(RejoinGate), Stage, WaitAsync);

    /// <exception cref="StartRefusedException">Another node has taken this node's name.</exception>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await OverlappingAttempts.UntilAsync(
            attempt => IsOpenAsync(attempt, cancellationToken),
            time,
            cancellationToken
        );
        table.HurryJoin();
    }

    private async Task<bool> IsOpenAsync(CancellationToken attempt, CancellationToken givenUp)
    {
        var began = time.GetTimestamp();
        var awaited = "the membership table";
        try
        {
            var rows = (await table.PeekAsync(attempt))
                .Members.Select(member => member.Item1)
                .Where(row => row.Status != SiloStatus.Dead && !IsOwn(row))
                .ToList();
            if (rows.Find(row => row.SiloName == self.Name && HasHeartbeats(row)) is { } successor)
            {
                throw new StartRefusedException(
                    $"node {self.Name} was replaced by a node of the same name at {successor.SiloAddress.Endpoint} "
                        + $"on host {successor.HostName}; each node needs a name of its own (--node)"
                );
            }

            foreach (
                var row in rows.Where(row => row.Status == SiloStatus.Active && HasHeartbeats(row))
                    .OrderByDescending(row => row.SiloAddress.Equals(_silent))
            )
            {
                (_silent, awaited) = (row.SiloAddress, $"node {row.SiloName} at {row.SiloAddress.Endpoint}");
                await ReachAsync(row.SiloAddress.Endpoint, attempt);
            }

            return true;
        }
        catch (Exception exception) when (exception is not StartRefusedException)
        {
            if (!attempt.IsCancellationRequested)
                Tell(awaited, exception.WithCauses());
            else if (
                !givenUp.IsCancellationRequested
                && time.GetElapsedTime(began) > OverlappingAttempts.AttemptTimeout - OverlappingAttempts.Pace
            )
                Tell(awaited, "no response");
            return false;
        }
    }

    /// <summary>Whether the row is that of an earlier silo of this process.</summary>
    private bool IsOwn(MembershipEntry row) =>
        row.SiloAddress.Endpoint.Equals(self.SiloAddress.Endpoint) && row.HostName == self.DnsHostName;

    /// <summary>
    /// A silo without heartbeats may be gone with its host, and no other may be left to declare it dead. Orleans lets a
    /// joining silo do that.
    /// </summary>
    private bool HasHeartbeats(MembershipEntry row)
    {
        var lastSign = row.IAmAliveTime > row.StartTime ? row.IAmAliveTime : row.StartTime;
        return time.GetUtcNow().UtcDateTime - lastSign
            <= options.Value.IAmAliveTablePublishTimeout * options.Value.NumMissedTableIAmAliveLimit;
    }

    /// <summary>A handshake needs both directions of the link.</summary>
    private static async Task ReachAsync(IPEndPoint silo, CancellationToken cancellationToken)
    {
        using var socket = new Socket(silo.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(silo, cancellationToken);
    }

    private void Tell(string awaited, string problem)
    {
        lock (_gate)
        {
            if (_logged == awaited)
                return;
            _logged = awaited;
        }

        LogWaiting(self.Name, awaited, problem);
    }

    [LoggerMessage(
        EventId = 9201,
        Level = LogLevel.Warning,
        Message = "Node {Node} joins again as soon as it reaches {Awaited}: {Problem} (check the network between the "
            + "nodes)"
    )]
    private partial void LogWaiting(string node, string awaited, string problem);
}
