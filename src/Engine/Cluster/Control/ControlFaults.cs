namespace GrainDb.Engine.Control;

/// <summary>Deliberate errors of the control plane. See <c>DeliberateError</c>.</summary>
internal static class ControlFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A node that is stopping still campaigns.
        IgnoreDrain = new(),
        // Silence is measured in time, so a node blames others for its own pause.
        CountSeconds = new(),
        // A leader without a quorum stays.
        NeverStepDown = new(),
        // A leader without a quorum waits for its last records before it hands over.
        DrainWithoutQuorum = new(),
        // Only the first voter of a range's order campaigns.
        OnlyFirstCampaigns = new(),
        // A leader hands over without reading the catalog again.
        StaleCatalog = new(),
        // A leader hands over again at once to a node that has lost its election.
        NoBackoff = new(),
        // A leader with a full disk hands over to any follower that has all records.
        HandOverToFull = new(),
        // An idle range is unloaded although the disk has no room for the first record of its next leader.
        UnloadWithoutRoom = new(),
        // A request makes the old leader campaign against its transferee.
        NoTransferGrace = new(),
        // A transferee has one grace for its whole campaign, however far away it is.
        OneGrace = new(),
        // A request fails at once if the leader has another version of the catalog.
        RefuseAtOnce = new(),
        // A leader deletes the replica that leaves before the new voters are committed.
        DeleteBeforeCommit = new(),
        // A leader keeps its epoch although a former voter has promised a higher one.
        KeepLowEpoch = new(),
        // A leader waits for a new replica whose node is down, or no longer wanted.
        CopyInVain = new(),
        // A recovery is planned on the log of a replica that still leads.
        PreviewAtOnce = new(),
        // A leader without a majority begins to replace a lost voter.
        ReplaceWithoutQuorum = new(),
        // A leader replaces a lost voter before the range's row has the last change.
        ReplaceBeforeRow = new(),
        // A node that looks for the catalog waits for the answers of all nodes.
        AwaitSilentNodes = new(),
        // Only the leader that began a split knows of it.
        SplitInMemory = new(),
        // Nobody asks for the leader of a range that was split off.
        NoDemandAfterSplit = new(),
        // A write of the catalog does not depend on what was read.
        UnconditionalCatalog = new(),
        // Leaders move to one node after the first round in which their ranges commit together.
        ColocateAtOnce = new(),
        // A group of leaders gets a node whatever the load of that node is.
        ColocateWithoutRoom = new(),
        // A group of leaders that has just been formed moves again when it grows.
        MoveYoungGroups = new(),
        // A group of leaders that has ended is formed again without a pause.
        RegroupAtOnce = new(),
        // A recovery begins from any replica that remains, and not from the one with the newest log.
        AnySource = new();
}
