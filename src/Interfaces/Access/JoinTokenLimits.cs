namespace GrainDb.Interfaces.Access;

/// <summary>The bounds of <see cref="IJoinTokens"/>.</summary>
public static class JoinTokenLimits
{
    /// <summary>The most tokens that a cluster stores.</summary>
    public const int MaxTokens = 100;

    /// <summary>The lifetime of a token whose creator names none: 24 hours.</summary>
    public static readonly TimeSpan DefaultLifetime = TimeSpan.FromHours(24);

    /// <summary>The longest lifetime of a token: 365 days.</summary>
    public static readonly TimeSpan MaxLifetime = TimeSpan.FromDays(365);
}
