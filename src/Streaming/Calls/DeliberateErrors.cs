namespace GrainDb.Providers.Calls;

/// <summary>Errors that the fault tests must notice. A Release build cannot make them.</summary>
internal static class DeliberateErrors
{
#if DEBUG
    public static bool RemembersSubscribers { get; } = AppContext.TryGetSwitch("GrainDb.RemembersSubscribers", out _);

    public static bool NeedsNoReceipt { get; } = AppContext.TryGetSwitch("GrainDb.NeedsNoReceipt", out _);
#else
    public const bool RemembersSubscribers = false;
    public const bool NeedsNoReceipt = false;
#endif
}
