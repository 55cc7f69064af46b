using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Recovery;

/// <summary>
/// Gives up the keys of a strong range that no replica can read. Failures are <see cref="Errors.GrainDbException"/>.
/// </summary>
internal interface IRangeDamage
{
    /// <summary>Tells what would be given up. It loses nothing.</summary>
    Task<GiveUpPlan> PreviewAsync(RangeId range, CancellationToken cancellationToken);

    /// <summary>Carries a preview's plan out, and returns it.</summary>
    /// <exception cref="Errors.GrainDbException">
    /// <c>PlanOutdated</c>: a preview would now have another plan.
    /// </exception>
    Task<GiveUpPlan> GiveUpAsync(RangeId range, string plan, CancellationToken cancellationToken);
}

/// <param name="Plan">A digest of the gaps, and of why the peers cannot read them.</param>
/// <param name="Range">The range whose runs have the gaps.</param>
/// <param name="Gaps">What goes; none if the range needs no command.</param>
/// <param name="Warnings">What else the operator must know.</param>
internal sealed record GiveUpPlan(
    string Plan,
    RangeDescriptor Range,
    IReadOnlyList<LostGap> Gaps,
    IReadOnlyList<string> Warnings
);
