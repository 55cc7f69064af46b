namespace GrainDb.Client.Core.Unique;

/// <summary>
/// An error that a test switches on, for itself and the tasks that it starts, to prove that it would notice duplicates.
/// In a Release build it is the constant false, as those of the engine are.
/// </summary>
internal static class UniqueFaults
{
#if DEBUG
    /// <summary>The check of the packages looks for this name.</summary>
    private static readonly AsyncLocal<bool> DeliberateError = new();

    /// <summary>A write does not check that the reservation is still as it was read.</summary>
    public static bool ReservationUnchecked
    {
        get => DeliberateError.Value;
        set => DeliberateError.Value = value;
    }
#else
    public const bool ReservationUnchecked = false;
#endif
}
