namespace GrainDb.Engine.Sagas;

/// <summary>
/// Which sagas one round of the supervisor wakes. Rounds are seconds apart, so a saga is woken ahead of its time, and
/// the timer of its activation does the rest. That happens once. A saga is woken again only when it is overdue.
/// </summary>
/// <param name="Now">The time of the round.</param>
/// <param name="WokenUntil">
/// The <see cref="Until"/> of the round before; null if the activations that it woke may be lost.
/// </param>
internal readonly record struct SagaWakeWindow(DateTimeOffset Now, DateTimeOffset? WokenUntil)
{
    /// <summary>
    /// Longer than the longest pause between two rounds, and shorter than the 30 s for which an activation stays to
    /// wait. So a saga that goes to sleep is due only after the window of every earlier round.
    /// </summary>
    public static readonly TimeSpan Ahead = TimeSpan.FromSeconds(20);

    /// <summary>How long an activation may take to handle a due saga before it is woken again.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>Sagas that are due at this time or later are left to later rounds.</summary>
    public DateTimeOffset Until => Now + Ahead;

    public bool Contains(DateTimeOffset due) =>
        due < Until && (WokenUntil is null || due >= WokenUntil || due <= Now - Grace);
}
