namespace GrainDb.Engine.Replication;

/// <summary>Times and bounds of replication; the same on every node of a cluster.</summary>
internal sealed record ReplicationOptions
{
    /// <summary>The defaults.</summary>
    public static readonly ReplicationOptions Default = new();

    /// <summary>
    /// How long a follower lets nobody else lead after it heard its leader. The only time on which safety depends.
    /// </summary>
    public TimeSpan LeaseDuration { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How often an idle leader renews its lease. Below a third of <see cref="LeaseDuration"/>.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// By how much a leader's lease ends before its followers' grants: covers clocks that run at different speeds.
    /// </summary>
    public TimeSpan DriftMargin { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Whether this node's clocks may have stood still without its knowledge. Its lease then proves nothing, and
    /// neither does the age of its state. Unlike the other options, this one may differ between nodes.
    /// </summary>
    internal bool ClocksMayFreeze { get; init; }

    /// <summary>How old closed timestamps are by the leader's clock.</summary>
    public TimeSpan ClosedLag { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a campaign may take, including the wait for another leader's lease.</summary>
    public TimeSpan CampaignTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a read or write waits for a quorum to confirm an epoch whose lease ran out.</summary>
    public TimeSpan ConfirmTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a leader goes on without a quorum before it leaves its range to others. A voter that it is filling
    /// counts for so long after each answer.
    /// </summary>
    public TimeSpan GiveUpAfter { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>A follower that lacks what was committed so long ago is shown as behind.</summary>
    public TimeSpan BehindAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a leader that stops waits for records under way.</summary>
    public TimeSpan DrainTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a replica of a range that was split off waits for the replica of the old range on its node before it
    /// takes a snapshot from its leader. Once the new range is led, a failed filling is repeated for as long.
    /// </summary>
    public TimeSpan FillTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a split waits for the node of a reader, whose region may just have been cut off.</summary>
    public TimeSpan ReaderTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long the log keeps records for a silent follower.</summary>
    public TimeSpan RetainFor { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long the own disk may take for one batch before the leader gives its range up. Without its disk it commits
    /// nothing, but its heartbeats would keep others from leading.
    /// </summary>
    public TimeSpan MaxDiskStall { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Bytes of log that a leader keeps for followers that lack them; one that lacks more gets a snapshot. To within a
    /// segment. Everything since the older of the two checkpoints is kept anyway.
    /// </summary>
    public long MaxRetainedBytes { get; init; } = 1L << 30;

    /// <summary>Bytes of snapshots in a second, at most, of one leader for one replica.</summary>
    public long MaxSnapshotBytesPerSecond { get; init; } = 64 << 20;

    /// <summary>
    /// Slows snapshots down while clients would feel them; null for the full rate. All leaders of a node share one.
    /// </summary>
    public TransferPace? Pace { get; init; }

    /// <summary>
    /// Longest rest between two batches while records keep coming (<see cref="BatchRest"/>). Zero for none.
    /// </summary>
    public TimeSpan LongestBatchRest { get; init; } = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// How long a record that nobody waits for may wait for another one. It covers the time until a lone caller's next
    /// write. Zero for not at all.
    /// </summary>
    public TimeSpan LongestLinger { get; init; } = TimeSpan.FromMilliseconds(8);

    /// <summary>Pause before a replica that did not answer, or could not write, is asked again.</summary>
    public TimeSpan RetryPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>Bytes of records in one append to a replica that lacks some. A larger record goes alone.</summary>
    public int MaxAppendBytes { get; init; } = 1 << 20;

    /// <summary>Bytes of recent records that a leader keeps in memory for its followers.</summary>
    public int MaxWindowBytes { get; init; } = 8 << 20;

    /// <summary>Bytes of records that a follower keeps in memory until they are committed.</summary>
    public int MaxUnappliedBytes { get; init; } = 8 << 20;

    /// <summary>From this round trip to a quorum on, a leader keeps several batches under way.</summary>
    public TimeSpan LongRoundTrip { get; init; } = TimeSpan.FromMilliseconds(10);
}
