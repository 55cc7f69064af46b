using Microsoft.Extensions.Logging;

namespace GrainDb.Membership.Leading;

/// <summary>Log messages of the cluster's own membership: event ids 9100–9199.</summary>
internal static partial class MembershipLog
{
    [LoggerMessage(
        9100,
        LogLevel.Warning,
        "waiting to join the cluster: {Reason} (check the addresses of --join, the cluster port and the token file)"
    )]
    public static partial void WaitingToJoin(ILogger logger, string reason);

    [LoggerMessage(9101, LogLevel.Information, "node {Node} joins with token {Token}")]
    public static partial void Admitted(ILogger logger, string node, string token);

    [LoggerMessage(9102, LogLevel.Information, "node {Node} leads the membership group")]
    public static partial void Leader(ILogger logger, string node);

    [LoggerMessage(
        9103,
        LogLevel.Warning,
        "this node finds no leader of the membership group, which needs a majority of its voters; {Problems} "
            + "(start most of those nodes, or check the network; if they are lost, see "
            + "docs/operations/cluster.md#begin-the-membership-anew)"
    )]
    public static partial void NoLeader(ILogger logger, string problems);

    [LoggerMessage(9104, LogLevel.Information, "the voters of the membership group are {Voters}")]
    public static partial void Voters(ILogger logger, string voters);

    [LoggerMessage(9105, LogLevel.Information, "node {Node} ({Silo}) is silent; declared it dead")]
    public static partial void DeclaredDead(ILogger logger, string node, string silo);

    [LoggerMessage(9106, LogLevel.Information, "this node has a new certificate, valid until {End:u}")]
    public static partial void Renewed(ILogger logger, DateTimeOffset end);

    [LoggerMessage(
        9107,
        LogLevel.Warning,
        "this node cannot renew its certificate, which is valid until {End:u}: {Reason} (it tries every ten "
            + "minutes; remove that cause before that date)"
    )]
    public static partial void NotRenewed(ILogger logger, DateTimeOffset end, string reason);

    [LoggerMessage(
        9108,
        LogLevel.Error,
        "this node's replica of the membership group is damaged, and begins anew; the old files are in {Path}: "
            + "{Reason} (check the disk; if this node was the only voter, see "
            + "docs/operations/cluster.md#begin-the-membership-anew)"
    )]
    public static partial void Damaged(ILogger logger, string path, string reason);

    [LoggerMessage(
        9109,
        LogLevel.Error,
        "this node cannot use its files of the membership group, and tries again: {Reason} (check the disk)"
    )]
    public static partial void FilesFailed(ILogger logger, string reason);

    [LoggerMessage(
        9110,
        LogLevel.Warning,
        "the leader of the membership group failed, and tries again: {Reason} (if this repeats, start the nodes "
            + "that are down)"
    )]
    public static partial void LeaderFailed(ILogger logger, string reason);

    [LoggerMessage(
        9111,
        LogLevel.Error,
        "a heartbeat to the membership group failed unexpectedly; this node tries again. Report it if it repeats"
    )]
    public static partial void HeartbeatFailed(ILogger logger, Exception exception);

    [LoggerMessage(9112, LogLevel.Information, "node {Node} was removed; the nodes refuse its certificate from now on")]
    public static partial void ShutOut(ILogger logger, string node);

    [LoggerMessage(
        9113,
        LogLevel.Warning,
        "this node's certificate ended on {Ended:u}; it has signed a new one, valid until {End:u}. If the node "
            + "was not down for that long, set its clock right"
    )]
    public static partial void SignedItself(ILogger logger, DateTimeOffset ended, DateTimeOffset end);

    [LoggerMessage(9120, LogLevel.Information, "this node founds the membership group of region {Region}")]
    public static partial void FoundsRegion(ILogger logger, string region);
}
