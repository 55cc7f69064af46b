using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Routing;

/// <summary>
/// Guards one write of a client against a restore that replaces the empty keyspaces of a new cluster. The restore
/// raises a fence in its row, has every node refresh its view, and only then checks that the keyspaces are empty. A
/// node acknowledges a write only if it has seen no fence since the write began. So each acknowledged write was applied
/// before that check, which finds it.
/// <para>It also refuses the writes of a new database that waits for its copies (<see cref="FirstCopies"/>).</para>
/// </summary>
internal readonly struct WriteFence(ICatalog catalog, bool awaitsCopies = true)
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
            : WithoutCopies(_before);

    /// <summary>The failure of a write that may have met the fence.</summary>
    public static Failure Doubt =>
        Failure.Unknown(
            ErrorCode.OutcomeUnknown,
            $"{Replacing}; the write may have happened, and may be lost with its keyspace"
        );

    /// <summary>Returns the result of the write, unless a fence rose meanwhile.</summary>
    public T Confirm<T>(T result)
        where T : IFailable<T>
    {
        if (catalog.Current is not { } now || result.Failure is not (null or { Outcome: Outcome.Applied }))
            return result;
        if (now.LastFence is { } last && (now.IsFenced || (_before is not null && _before.LastFence != last)))
            return T.Failed(Doubt);

        // A write that began before the node had any view could not be refused.
        return _before is null && WithoutCopies(now) is { } waiting
            ? T.Failed(Failure.Unknown(ErrorCode.OutcomeUnknown, waiting.Detail))
            : result;
    }

    private Failure? WithoutCopies(CatalogSnapshot? view) => awaitsCopies ? FirstCopies.CheckWrite(view) : null;
}
