using System.Text.Json;
using GrainDb.Shared;

namespace GrainDb.Interfaces.Errors;

/// <summary>
/// The database refused a call, or did not answer in time. It has the members and the form of message of the client's
/// class of this name. The node's stores throw it from administrative calls, and return other failures as results.
/// </summary>
[GenerateSerializer, Alias("graindb.exception")]
public sealed class GrainDbException : Exception
{
    /// <summary>Wraps a failure.</summary>
    public GrainDbException(Failure failure)
        : base(ErrorText.Message(failure.Detail, NameOf(failure.Code), failure.Outcome, [.. KeysOf(failure)])) =>
        Failure = failure;

    /// <summary>What failed.</summary>
    [Id(0)]
    public Failure Failure { get; }

    /// <summary>
    /// After <c>PutManyAsync</c>: how many rows from the first are certainly stored. If any are, the outcome is
    /// not <c>NotApplied</c>. Zero after other methods.
    /// </summary>
    [Id(1)]
    public long Stored { get; internal set; }

    /// <summary>The error code as HTTP has it, such as <c>keyspace_not_found</c>.</summary>
    public string Code => NameOf(Failure.Code);

    /// <summary>Whether the call took effect.</summary>
    public Outcome Outcome => Failure.Outcome;

    /// <summary>What was wrong, for a person.</summary>
    public string Detail => Failure.Detail;

    /// <summary>The keys that the error is about; none if it is about something else.</summary>
    public IReadOnlyList<ConflictKey> Keys => [.. KeysOf(Failure)];

    /// <summary>
    /// Notes <see cref="Stored"/>. If only the last batch had no effect, returns the exception to throw instead.
    /// </summary>
    internal GrainDbException? AfterStored(long rows)
    {
        Stored = rows;
        return rows > 0 && Outcome == Outcome.NotApplied
            ? new(Failure with { Outcome = Outcome.Unknown }) { Stored = rows }
            : null;
    }

    internal static string NameOf(ErrorCode code) =>
        JsonNamingPolicy
            .SnakeCaseLower.ConvertName(code.ToString())
            .Replace("transaction_", "txn_", StringComparison.Ordinal);

    /// <summary>A range names routing keys without a keyspace, which no caller knows.</summary>
    private static IEnumerable<ConflictKey> KeysOf(Failure failure) =>
        failure.Keys.Where(key => key.Keyspace.Length > 0);
}
