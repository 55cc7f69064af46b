namespace GrainDb.Interfaces.Sagas;

/// <summary>The kinds of commands on a saga.</summary>
public enum SagaCommandKind : byte
{
    /// <summary>Undo the completed steps. Only before the pivot.</summary>
    Cancel,

    /// <summary>Start no other step until it is resumed.</summary>
    Pause,

    /// <summary>Continue after a pause.</summary>
    Resume,

    /// <summary>End the saga in its current state, after a person has completed or undone the rest.</summary>
    Close,

    /// <summary>Send it a signal. Only the first signal of a name counts.</summary>
    Signal,

    /// <summary>Try a step again, with all its attempts.</summary>
    Retry,

    /// <summary>Treat a step as completed, with a given output.</summary>
    Skip,

    /// <summary>Treat a step as undone.</summary>
    MarkUndone,

    /// <summary>Continue with a later version of the definition.</summary>
    Move,
}

/// <summary>A command on a saga.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Target">
/// The step for <see cref="SagaCommandKind.Retry"/>, <see cref="SagaCommandKind.Skip"/> and
/// <see cref="SagaCommandKind.MarkUndone"/>; the name for <see cref="SagaCommandKind.Signal"/>; else null.
/// </param>
/// <param name="Actor">Who gave the command. The saga's log keeps it.</param>
/// <param name="Reason">Why. The saga's log keeps it.</param>
/// <param name="Payload">
/// The payload of a signal, or the output of a skipped step: JSON as UTF-8; empty for none.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.saga-command")]
public sealed record SagaCommand(
    [property: Id(0)] SagaCommandKind Kind,
    [property: Id(1)] string? Target,
    [property: Id(2)] string Actor,
    [property: Id(3)] string Reason,
    [property: Id(4)] ReadOnlyMemory<byte> Payload
)
{
    /// <summary>The version for <see cref="SagaCommandKind.Move"/>; otherwise 0.</summary>
    [Id(5)]
    public int Version { get; init; }
}
