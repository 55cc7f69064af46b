namespace GrainDb.Silo.Clustering;

/// <summary>
/// What a starting node does about another silo that has its name or address in the membership table.
/// </summary>
internal enum HolderVerdict
{
    /// <summary>The other silo is running. The starting node must end.</summary>
    Runs,

    /// <summary>The other silo has ended. The starting node declares it dead.</summary>
    IsOver,

    /// <summary>Not known yet.</summary>
    Wait,
}

/// <summary>
/// Decides whether another silo with the same name or address is still running, from its heartbeats and its answer at
/// its address. It must never let two run, so it waits until there is a proof.
/// </summary>
/// <param name="isOnThisHost">
/// Whether the silo's row names this host. On another host, a refused connection proves nothing: addresses like
/// 127.0.0.1, or those of a container network, mean another machine there.
/// </param>
/// <param name="isProcessKnown">
/// Whether the table declares silos dead when their process ends. The process of every other silo then exists, and
/// could wake up again.
/// </param>
internal sealed class NameHolder(bool isOnThisHost, bool isProcessKnown)
{
    /// <summary>
    /// After this long without a heartbeat, by this node's clock, a silo has ended. Orleans too treats three missing
    /// heartbeats so.
    /// </summary>
    public static readonly TimeSpan Stale = 3 * SiloClustering.ExternalHeartbeat;

    private DateTime? _heartbeat;
    private TimeSpan _since;

    /// <param name="status">The silo's status in the table.</param>
    /// <param name="heartbeat">
    /// Its last heartbeat in the table, by its own clock. Only compared with earlier ones.
    /// </param>
    /// <param name="answer">The answer at its address.</param>
    /// <param name="now">Time since a fixed moment.</param>
    public HolderVerdict Judge(SiloStatus status, DateTime heartbeat, SiloAnswer answer, TimeSpan now)
    {
        var beats = _heartbeat is { } last && heartbeat != last;
        if (_heartbeat is null || beats)
            (_heartbeat, _since) = (heartbeat, now);
        if (answer == SiloAnswer.Gone && isOnThisHost)
            return HolderVerdict.IsOver;
        if (answer == SiloAnswer.Itself || beats)
            return status is SiloStatus.ShuttingDown or SiloStatus.Stopping ? HolderVerdict.Wait : HolderVerdict.Runs;
        return !isProcessKnown && now - _since >= Stale ? HolderVerdict.IsOver : HolderVerdict.Wait;
    }
}
