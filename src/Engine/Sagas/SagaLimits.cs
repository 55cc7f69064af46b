using GrainDb.Interfaces.Sagas;

namespace GrainDb.Engine.Sagas;

/// <summary>The limits of sagas.</summary>
internal static class SagaLimits
{
    /// <summary>The most steps of a definition.</summary>
    public const int MaxSteps = 50;

    /// <summary>The longest name of a definition, step, group, service, action or signal.</summary>
    public const int MaxNameLength = 64;

    /// <summary>The longest id of a saga.</summary>
    public const int MaxIdLength = SagaId.MaxLength;

    /// <summary>The most bytes of a definition, an input, an output or a signal's payload, as JSON.</summary>
    public const int MaxDocumentBytes = 64 * 1024;

    /// <summary>
    /// The deepest nesting of an input, an output or a payload. JSON readers stop at 64 levels, and the stored
    /// documents add some of their own.
    /// </summary>
    public const int MaxDocumentDepth = 48;

    /// <summary>
    /// The most rows of a saga's log. A saga that reaches it is stuck and can only be closed. A few more rows may
    /// follow: answers to calls under way, and the row that says that it is stuck.
    /// </summary>
    public const int MaxLogRows = 10_000;

    /// <summary>The most attempts of a step in one direction.</summary>
    public const int MaxAttempts = 1_000;

    /// <summary>The most different signals that a saga accepts.</summary>
    public const int MaxSignals = 100;

    /// <summary>The most rows in one append.</summary>
    public const int MaxBatchRows = 64;

    /// <summary>An append ends after this many bytes of rows.</summary>
    public const int MaxBatchBytes = 512 * 1024;

    /// <summary>The most requests that can wait for one activation.</summary>
    public const int MaxProposals = 256;

    /// <summary>The longest stored reason of a failure, in characters.</summary>
    public const int MaxReasonLength = 1_000;

    /// <summary>The shortest timeout of a step.</summary>
    public static readonly TimeSpan MinTimeout = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest timeout of a step.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(10);

    /// <summary>The longest deadline of a saga.</summary>
    public static readonly TimeSpan MaxDeadline = TimeSpan.FromDays(365);

    /// <summary>
    /// The first pause after a failed read or append of the log. It doubles up to <see cref="LongestLogPause"/>.
    /// </summary>
    public static readonly TimeSpan FirstLogPause = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest pause after a failed read or append of the log.</summary>
    public static readonly TimeSpan LongestLogPause = TimeSpan.FromSeconds(5);

    /// <summary>How often a stuck step is tried again.</summary>
    public static readonly TimeSpan StuckRetry = TimeSpan.FromMinutes(5);

    /// <summary>Cuts a reason to <see cref="MaxReasonLength"/>. One that was cut ends with an ellipsis.</summary>
    public static string Shorten(string reason)
    {
        if (reason.Length <= MaxReasonLength)
            return reason;
        var kept = MaxReasonLength - 1;
        return reason[..(char.IsHighSurrogate(reason[kept - 1]) ? kept - 1 : kept)] + "…";
    }
}
