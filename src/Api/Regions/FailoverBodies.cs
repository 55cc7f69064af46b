using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Regions;

/// <summary>The body of <c>POST /v1/regions/{name}/failover</c>.</summary>
internal sealed record FailoverBody
{
    [Description(
        "planned: both regions respond, and no write is lost. forced: "
            + "the ranges go on from their readers, and the last writes are lost. Required."
    )]
    [Required]
    [ClosedSet("planned forced")]
    public string? Mode { get; init; }

    [Description("The new home. Required.")]
    [Required]
    public string? To { get; init; }

    [Description("One keyspace to fail over. All by default.")]
    public string? Keyspace { get; init; }

    [Description(
        "Confirms a forced failover: the timestamp of its preview, 16 hex digits. "
            + "Without it the response is the preview, and nothing is done."
    )]
    public string? AcceptLossAfter { get; init; }

    [Description(
        "Ids of ranges that a forced failover leaves out: those in the preview's withoutReader. "
            + "Any other range that should have a reader must serve the timestamp."
    )]
    public IReadOnlyList<long>? LeaveOut { get; init; }
}

/// <summary>What a forced failover would do now.</summary>
internal sealed record FailoverPreviewView(
    string Region,
    string To,
    [property: Description("The newest timestamp up to which the readers have everything. Send it back to confirm.")]
        string AcceptLossAfter,
    [property: Description("The same as a time, RFC 3339.")] string At,
    [property: Description("Whether the old home may go on taking writes. They are lost too.")] bool MayStillServe,
    IReadOnlyList<FailoverKeyspaceView> Keyspaces,
    [property: Description("The first of the later writes that the readers have.")] IReadOnlyList<LostKeyView> Lost,
    [property: Description(
        "Transactions that stay in other ranges and are lost in these, as far as those ranges can tell."
    )]
        IReadOnlyList<TornTransactionView> TornTransactions,
    [property: Description("Ranges that are not failed over. They are unavailable until the region is back.")]
        IReadOnlyList<LeftRangeView> WithoutReader,
    IReadOnlyList<string> Warnings
);

/// <summary>A keyspace whose ranges get successors.</summary>
internal sealed record FailoverKeyspaceView(
    string Name,
    int Ranges,
    [property: Description("Later writes that its readers have. The old home may have more.")] long KnownLostWrites
);

/// <summary>A write that would be lost.</summary>
internal sealed record LostKeyView(
    string Keyspace,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Key,
    [property:
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull),
        Description("The key as base64url, if it is not UTF-8.")
    ]
        string? Key64,
    string Version
);

/// <summary>A transaction that would be left half done.</summary>
internal sealed record TornTransactionView(string Id, IReadOnlyList<string> Keyspaces);

/// <summary>A range that gets no successor.</summary>
internal sealed record LeftRangeView(string Keyspace, long Range);

/// <summary>Reads the body as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(FailoverBody))]
internal sealed partial class FailoverJson : JsonSerializerContext;
