using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Routing;

/// <summary>
/// Guards one write of a client against a restore that replaces the empty keyspaces of a new cluster. The restore
/// raises a fence in its row, has every node refresh its view, and only then checks that the keyspaces are empty. A
/// node acknowledges a write only if it has seen no fence since the write began. So each acknowledged write was applied
/// before that check, which finds it.
/// </summary>
internal readonly struct WriteFence(ICatalog catalog)
{
    private const string Replacing = "a restore is replacing the keyspaces of the first start";

    private readonly CatalogSnapshot? _before = catalog.Current;

    /// <summary>Why the write must not begin; null if it may.</summary>
    public Failure? Refusal =>
        _before is { IsFenced: true }
            ? Failure.NotApplied(ErrorCode.Unavailable, $"{Replacing} (job {_before.RunningJob!.Job.Id})") with
            {
                RetryAfter = TimeSpan.FromSeconds(1),
            }
            : null;

    /// <summary>The failure of a write that may have met the fence.</summary>
    public static Failure Doubt =>
        Failure.Unknown(
            ErrorCode.OutcomeUnknown,
            $"{Replacing}; the write may have happened, and may be lost with its keyspace"
        );

    /// <summary>Returns the result of the write, unless a fence rose meanwhile.</summary>
    public T Confirm<T>(T result)
        where T : IFailable<T> =>
        catalog.Current is { LastFence: { } last } now
        && (now.IsFenced || (_before is not null && _before.LastFence != last))
        && result.Failure is null or { Outcome: Outcome.Applied }
            ? T.Failed(Doubt)
            : result;
}
