using GrainDb.Engine.Time;

namespace GrainDb.Engine.Control;

/// <summary>The times and sizes of the control plane. Safety depends on none of them.</summary>
internal sealed record ControlOptions
{
    public static readonly ControlOptions Default = new();

    /// <summary>The ranges that one write of the catalog replaces after a loss.</summary>
    public int ReplacedAtOnce { get; init; } = 2000;

    /// <summary>After this time a recovery's preview opens no more replicas, if it has found a range.</summary>
    public TimeSpan SurveyTime { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The pause between two rounds of pings.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Rounds without an answer after which requests go around a node, where that ends nothing.</summary>
    public int RoundsUntilSuspected { get; init; } = 2;

    /// <summary>Rounds without an answer after which requests do without a node. Longer than a lease.</summary>
    public int RoundsUntilSilent { get; init; } = 5;

    /// <summary>How long no leader hands over to a node that has returned, and is busy with its start.</summary>
    public TimeSpan SettlingTime { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>For so long after its start a node expects that others have taken its ranges.</summary>
    public TimeSpan StartTime { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How often each supervisor gets a tick.</summary>
    public TimeSpan TickInterval { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The least time between two actions of one supervisor.</summary>
    public TimeSpan ActionPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long after the end of a lease no voter campaigns: a heartbeat may be about to arrive.</summary>
    public TimeSpan LeaseMargin { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a voter waits for each one before it, after their leader fell silent.</summary>
    public TimeSpan CampaignStagger { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The same for a range without a leader, whose replicas may have to load first.</summary>
    public TimeSpan ColdCampaignStagger { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long the other voters wait for each round of a transferee's campaign.</summary>
    public TimeSpan TransferGrace { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The pauses between handovers to a node that loses its elections.</summary>
    public Backoff TransferPauses { get; init; } = new(TimeSpan.FromSeconds(5), TimeSpan.FromMinutes(2));

    /// <summary>How long a leader waits for its transferee to catch up, before it hands over all the same.</summary>
    public TimeSpan CatchUpTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The same for an operator's transfer, which then fails.</summary>
    public TimeSpan TransferTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a transferee may take to win. With a released lease it needs milliseconds.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a request waits for a search or an election. Then its caller, who knows the deadline, decides.
    /// </summary>
    public TimeSpan LeaderWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>A leader that hands over still answers what it has taken, and does so sooner than this.</summary>
    public TimeSpan CallSilence { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a search outlasts its last caller.</summary>
    public TimeSpan SearchTime { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>How long a search has short pauses. A leader that hears nobody is replaced sooner.</summary>
    public TimeSpan EagerSearchTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A young search waits so long before each round of reports, and after a lost campaign.</summary>
    public TimeSpan SearchPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a search that expects a leader waits for reports, before it asks a node to campaign.</summary>
    public TimeSpan ReportWait { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>An older report names no leader.</summary>
    public TimeSpan ReportLifetime { get; init; } = TimeSpan.FromSeconds(1.5);

    /// <summary>
    /// How long a leader's disk is full before it hands over. Nodes measure their disks once a second, so an earlier
    /// report can call a disk free that has filled at the same moment.
    /// </summary>
    public TimeSpan DiskReportLag { get; init; } = TimeSpan.FromSeconds(1.1);

    /// <summary>How long a job waits for a node's report.</summary>
    public TimeSpan ReportTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long a seal waits after the next range or the catalog was not ready for it.</summary>
    public TimeSpan SealPause { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether empty ranges go, and new split keys become bounds. Only simulations that follow each range to the end
    /// turn it off.
    /// </summary>
    public bool MergesRanges { get; init; } = true;
}
