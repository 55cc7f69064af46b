namespace GrainDb.Engine.Routing;

/// <summary>The bounds of envelopes. Safety depends on none of them.</summary>
internal sealed record MailOptions
{
    public static readonly MailOptions Default = new();

    /// <summary>From so many requests under way to a node, they share envelopes. Fewer gain nothing by that.</summary>
    public int MinConcurrentRequests { get; init; } = 4;

    /// <summary>How long so many requests count, and how long an answer shows that envelopes pass both ways.</summary>
    public TimeSpan ActivityWindow { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>How often overdue tickets end.</summary>
    public TimeSpan Tick { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>This and the next two are the time limits of the calls that letters replace.</summary>
    public TimeSpan AppendTimeout { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan MergeTimeout { get; init; } = TimeSpan.FromSeconds(2);

    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>A larger request keeps its own call.</summary>
    public int LetterBytes { get; init; } = 32 << 10;

    /// <summary>An envelope ends with the letter that reaches this size.</summary>
    public int EnvelopeBytes { get; init; } = 256 << 10;
}
