namespace GrainDb.Engine.Control;

/// <summary>What a <see cref="LeaderLocator"/> tells the driver of a search to do.</summary>
internal abstract record LocatorEffect
{
    /// <summary>The search is over. Without a leader, no caller has needed it for a while.</summary>
    public sealed record End(string? Leader) : LocatorEffect;

    /// <summary>Ask a node for its report, and tell the locator how that ends.</summary>
    public sealed record RequestReport(string Node) : LocatorEffect;

    /// <summary>Ask a node to campaign, and tell the locator how that ends.</summary>
    public sealed record AskToCampaign(string Node, ElectionReason Reason) : LocatorEffect;

    /// <summary>Take the next step after this time, or when a campaign ends.</summary>
    public sealed record Wait(TimeSpan Time) : LocatorEffect;
}
