using GrainDb.Providers.Batches;

namespace GrainDb.Providers.Calls;

/// <summary>A subscriber's receipt that names the events which its handler has not got, for their types.</summary>
/// <param name="Handler">The type that the handler takes.</param>
/// <param name="Events">For the key of each row that has such events, their indexes.</param>
[GenerateSerializer, Alias("graindb.other-types")]
internal sealed record OtherTypes(
    [property: Id(0)] string Handler,
    [property: Id(1)] Dictionary<string, List<int>> Events
)
{
    /// <summary>Returns null if the handler takes all events, or the sender does not know this answer.</summary>
    public static OtherTypes? In(List<EventBatch> batches) =>
        batches.FindAll(batch => batch is { AsksForOtherTypes: true, LeftOut: not null }) is [var first, ..] all
            ? new($"{first.Handler}", all.ToDictionary(each => each.Key, each => each.LeftOut!, StringComparer.Ordinal))
            : null;
}
