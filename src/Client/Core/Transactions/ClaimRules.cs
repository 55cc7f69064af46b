namespace GrainDb.Client.Core.Transactions;

/// <summary>What all callers that claim keys have in common.</summary>
internal static class ClaimRules
{
    /// <summary>A node ignores further keys.</summary>
    public const int MaxKeys = 16;

    /// <summary>After so many lost turns the claims do not help, perhaps because the rivals make none.</summary>
    public const int TurnsWithoutPause = 3;

    /// <summary>A claim lapses after this time. One of a slower caller would delay others, and help nobody.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(1);

    /// <summary>Lets a release run without its caller. If it fails, the claim lapses.</summary>
    public static void Forget(Task release) =>
        _ = release.ContinueWith(
            static failed => failed.Exception,
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
}
