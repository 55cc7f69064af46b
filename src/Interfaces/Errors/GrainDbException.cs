using System.Text.Json;
using GrainDb.Shared;

namespace GrainDb.Interfaces.Errors;

/// <summary>
/// A failure within a node. Its stores throw it from administrative calls, and return other failures as results.
/// Programs get the client's class of this name instead. This one is internal, so that no program catches it in vain.
/// </summary>
[GenerateSerializer, Alias("graindb.exception")]
internal sealed class GrainDbException : Exception
{
    /// <summary>Wraps a failure.</summary>
    public GrainDbException(Failure failure)
        : base(ErrorText.Message(failure.Detail, NameOf(failure.Code), failure.Outcome, [.. KeysOf(failure)])) =>
        Failure = failure;

    /// <summary>What failed.</summary>
    /// <remarks>Nodes of 0.7.0 also send the id 1.</remarks>
    [Id(0)]
    public Failure Failure { get; }

    /// <summary>The error code as HTTP has it, such as <c>keyspace_not_found</c>.</summary>
    public string Code => NameOf(Failure.Code);

    /// <summary>Whether the call took effect.</summary>
    public Outcome Outcome => Failure.Outcome;

    /// <summary>What was wrong, for a person.</summary>
    public string Detail => Failure.Detail;

    /// <summary>The keys that the error is about; none if it is about something else.</summary>
    public IReadOnlyList<ConflictKey> Keys => [.. KeysOf(Failure)];

    internal static string NameOf(ErrorCode code) =>
        JsonNamingPolicy
            .SnakeCaseLower.ConvertName(code.ToString())
            .Replace("transaction_", "txn_", StringComparison.Ordinal);

    /// <summary>A range names routing keys without a keyspace, which no caller knows.</summary>
    private static IEnumerable<ConflictKey> KeysOf(Failure failure) =>
        failure.Keys.Where(key => key.Keyspace.Length > 0);
}
