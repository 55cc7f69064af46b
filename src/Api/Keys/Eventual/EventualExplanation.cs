using System.ComponentModel;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Api.Keys.Eventual;

/// <summary>The replica that coordinated the request.</summary>
/// <param name="Region">Region of the node.</param>
/// <param name="Range">The partition.</param>
/// <param name="Role">Always <c>coordinator</c>.</param>
internal sealed record CoordinatorView(
    string Region,
    long Range,
    string Node,
    [property: ClosedSet("coordinator")] string Role
);

/// <summary>One replica's part in a request of an eventual keyspace.</summary>
internal sealed record EventualVoteView
{
    public required string Node { get; init; }

    [Description(
        "ok; pending: the coordinator had enough other replies; timeout: it cannot be reached, "
            + "or did not respond in time; error: it responded with an error; hinted: it did not store the write, "
            + "and another node keeps a hint for it; needsRepair: it responded, but does not count until its repair."
    )]
    [ClosedSet(typeof(EventualReply))]
    public required string Reply { get; init; }

    [Description(
        "Of a read: the version vector of its state of the key, by incarnation and counter; null when not known."
    )]
    public required string? Clock { get; init; }

    [Description("Of a read: whether it lacked a write that the response includes.")]
    public required bool Stale { get; init; }

    internal static IReadOnlyList<EventualVoteView> Of(IReadOnlyList<EventualVote> votes) =>
        [
            .. votes.Select(vote => new EventualVoteView
            {
                Node = vote.Node,
                Reply = EventualHeaders.NameOf(vote.Reply),
                Clock = vote.Clock.Length > 0 ? vote.Clock : null,
                Stale = vote.IsStale,
            }),
        ];
}

/// <summary>Explains how a write of an eventual key was carried out.</summary>
internal sealed record EventualWriteExplanation
{
    [Description("The requested consistency: one, quorum, all, local, each or w=n.")]
    public required string Level { get; init; }

    [Description("Number of replicas that had to store the write.")]
    public required int Needed { get; init; }

    public required string Version { get; init; }

    [Description("The dot of the write.")]
    public required string Dot { get; init; }

    [Description("Whether the key had a value at the coordinator before the write.")]
    public required bool Existed { get; init; }

    [Description("The context for the next write of the key.")]
    public required string Context { get; init; }

    [Description("The coordinating replica; null when none was reached.")]
    public required CoordinatorView? ServedBy { get; init; }

    [Description("The replies of the replicas before the response. The write goes to all of them.")]
    public required IReadOnlyList<EventualVoteView> Replicas { get; init; }

    internal static EventualWriteExplanation Of(EventualRequest request, EventualWriteResult result) =>
        new()
        {
            Level = EventualLevels.NameOf(request.Level, write: true),
            Needed = EventualLevels.Needed(request.Level, request.Keyspace),
            Version = result.Version.ToString(),
            Dot = DotText.Format(result.Dot),
            Existed = result.Existed,
            Context = ContextText.Format(result.Context),
            ServedBy = new CoordinatorView(
                result.Region,
                result.Partition.Value,
                result.Coordinator,
                EventualHeaders.Coordinator
            ),
            Replicas = EventualVoteView.Of(result.Replicas),
        };
}

/// <summary>A current value, without its bytes.</summary>
/// <param name="Version">When it was written.</param>
/// <param name="Dot">The dot of its write.</param>
/// <param name="ContentType">Its media type.</param>
/// <param name="Bytes">Its length.</param>
internal sealed record EventualValueView(string Version, string Dot, string ContentType, int Bytes);

/// <summary>Explains how a read of an eventual key was served. Replaces the value.</summary>
internal sealed record EventualReadExplanation
{
    [Description("The requested consistency: one, quorum, all, local, each or r=n.")]
    public required string Level { get; init; }

    [Description("Number of replicas that had to respond.")]
    public required int Needed { get; init; }

    public required bool Found { get; init; }

    [Description("The current values. If there are several, they are concurrent.")]
    public required IReadOnlyList<EventualValueView> Values { get; init; }

    [Description("The context for the next write of the key; null for a key that was never written.")]
    public required string? Context { get; init; }

    [Description("The coordinating replica; null when none was reached.")]
    public required CoordinatorView? ServedBy { get; init; }

    [Description("The replies of the replicas before the response.")]
    public required IReadOnlyList<EventualVoteView> Replicas { get; init; }

    [Description(
        "Whether the coordinator sent missing writes to a replica before the response. "
            + "It also repairs replicas that respond later."
    )]
    public required bool RepairTriggered { get; init; }

    internal static EventualReadExplanation Of(
        EventualRequest request,
        EventualReadResult result,
        EventualContent content
    ) =>
        new()
        {
            Level = EventualLevels.NameOf(request.Level, write: false),
            Needed = EventualLevels.Needed(request.Level, request.Keyspace),
            Found = content.Exists,
            Values =
            [
                .. content.Values.Select(value => new EventualValueView(
                    value.Version.ToString(),
                    DotText.Format(value.Dot),
                    MediaType.ToServe(value.ContentType),
                    value.Value.Length
                )),
            ],
            Context = result.Context.IsEmpty || result.State.IsEmpty ? null : ContextText.Format(result.Context),
            ServedBy = new CoordinatorView(
                result.Region,
                result.Partition.Value,
                result.Coordinator,
                EventualHeaders.Coordinator
            ),
            Replicas = EventualVoteView.Of(result.Replicas),
            RepairTriggered = result.IsRepaired,
        };
}
