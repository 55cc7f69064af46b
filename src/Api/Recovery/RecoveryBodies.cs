using System.ComponentModel;
using System.Text.Json.Serialization;
using GrainDb.Api.Regions;

namespace GrainDb.Api.Recovery;

/// <summary>The body of <c>POST /v1/admin/recover</c>.</summary>
internal sealed record RecoveryBody
{
    [Description("Nodes that will not return. Replicas that their nodes report as gone or damaged count too.")]
    public IReadOnlyList<string>? LostNodes { get; init; }

    [Description("One keyspace to recover. All by default.")]
    public string? Keyspace { get; init; }

    [Description("The plan of a preview. Without it the response is the preview, and nothing is done.")]
    public string? Confirm { get; init; }
}

/// <summary>What a recovery would do now.</summary>
internal sealed record RecoveryPreviewView(
    [property: Description("Send it back to confirm.")] string Plan,
    [property: Description("Ranges that go on from a replica.")] IReadOnlyList<StrandedRangeView> Ranges,
    [property: Description("Ranges of which nothing remains. They begin empty.")]
        IReadOnlyList<StrandedRangeView> Empty,
    [property: Description("The newest backup of this node, if a range begins empty.")] string? NewestBackup,
    [property: Description("Whether the lost replicas would be a majority, if they ran somewhere.")] bool MayStillServe,
    IReadOnlyList<TornTransactionView> TornTransactions,
    IReadOnlyList<string> Warnings,
    [property: Description("About how many ranges need a further plan after this one; 0 if it has all.")] int Remaining
);

/// <summary>A range without a majority, or an eventual partition without a sound replica.</summary>
internal sealed record StrandedRangeView(
    string Keyspace,
    long Range,
    [property: Description("Its first routing key, as base64url.")] string Start64,
    [property: Description("The routing key after it; null for the last range.")] string? End64,
    [property: Description("The nodes of its lost voters, or of its damaged eventual replicas.")]
        IReadOnlyList<string> Lost,
    [property: Description("The node of the newest replica that remains.")] string? Source,
    [property: Description("Null if the preview has not counted them, or has met damage.")] long? Keys,
    [property: Description("Later writes are lost. RFC 3339; null if the source has no record.")] string? LastRecordAt
);

/// <summary>The body of <c>POST /v1/ranges/{id}/give-up</c>.</summary>
internal sealed record GiveUpBody
{
    [Description("The plan of a preview. Without it the response is the preview, and nothing is done.")]
    public string? Confirm { get; init; }
}

/// <summary>The keys of a range that no replica can read.</summary>
internal sealed record GiveUpView(
    [property: Description("Send it back to confirm.")] string Plan,
    [property: Description("False for a preview.")] bool IsGivenUp,
    string Keyspace,
    long Range,
    [property: Description("None if the nodes can fix all damage that they know of.")]
        IReadOnlyList<LostIntervalView> Intervals,
    IReadOnlyList<string> Warnings
);

/// <summary>The keys of a damaged part of a run.</summary>
internal sealed record LostIntervalView(
    [property: Description("The interval in words.")] string Keys,
    [property: Description("Its first routing key, as base64url.")] string First64,
    [property: Description("Its last routing key, as base64url.")] string Last64,
    [property: Description("When its oldest version was written. RFC 3339.")] string OldestAt,
    [property: Description("When its newest version was written. Later writes stay. RFC 3339.")] string NewestAt,
    [property: Description("Of its keys and values.")] long Bytes,
    [property: Description("Keys with a value elsewhere that the damaged part may have replaced. They go too.")]
        long OlderKeys
);

/// <summary>Reads the body as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(RecoveryBody))]
[JsonSerializable(typeof(GiveUpBody))]
internal sealed partial class RecoveryJson : JsonSerializerContext;
