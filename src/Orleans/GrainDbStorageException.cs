using GrainDb.Client;

namespace GrainDb.Providers;

/// <summary>
/// The database refused a provider's call, or did not respond in time. It also reaches the grain's caller.
/// </summary>
/// <param name="code">The error code.</param>
/// <param name="outcome">Whether the call took effect.</param>
/// <param name="message">What was wrong, for a person.</param>
[GenerateSerializer, Alias("graindb.storage-exception")]
public sealed class GrainDbStorageException(string code, Outcome outcome, string message) : OrleansException(message)
{
    /// <summary>The error code, such as <c>value_too_large</c>.</summary>
    [Id(0)]
    public string Code { get; } = code;

    /// <summary>Whether the call took effect. After <see cref="Outcome.Unknown"/>, read the state again.</summary>
    [Id(1)]
    public Outcome Outcome { get; } = outcome;

    /// <summary>Whether the same call can succeed later.</summary>
    [Id(2)]
    internal bool IsTemporary { get; init; }

    internal bool IsTooLarge => Code is "value_too_large" or "request_too_large" or "txn_too_large";

    internal static GrainDbStorageException Of(GrainDbException failed) =>
        new(failed.Code, failed.Outcome, failed.Message) { IsTemporary = failed.Failure.IsTemporary };

    internal GrainDbStorageException About(string subject) =>
        new(Code, Outcome, $"{subject}: {Message}") { IsTemporary = IsTemporary };
}
