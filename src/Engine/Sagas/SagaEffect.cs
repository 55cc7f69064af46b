using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Sagas;

/// <summary>What the host of a <see cref="SagaDriver"/> must do.</summary>
internal abstract record SagaEffect
{
    /// <summary>
    /// Read the whole log and its definition, then call <see cref="SagaDriver.Loaded"/> or
    /// <see cref="SagaDriver.LoadFailed"/>.
    /// </summary>
    public sealed record Load : SagaEffect;

    /// <summary>
    /// Append all rows or none, together with the saga's index row, if there is no row at <paramref name="From"/>. Then
    /// call <see cref="SagaDriver.Appended"/>.
    /// </summary>
    /// <param name="From">The sequence number of the first row.</param>
    /// <param name="Rows">The encoded rows in order.</param>
    /// <param name="After">The saga's state after these rows.</param>
    /// <param name="Stamp">The idempotency stamp to store with the rows; null for none.</param>
    public sealed record Append(
        int From,
        IReadOnlyList<ReadOnlyMemory<byte>> Rows,
        SagaState After,
        IdempotencyStamp? Stamp
    ) : SagaEffect
    {
        /// <summary>The state before these rows, whose index rows they replace; null if they start the saga.</summary>
        public required SagaState? Before { get; init; }

        /// <summary>The steps that these rows schedule.</summary>
        public IReadOnlyList<string> Scheduled { get; init; } = [];

        /// <summary>The condition of a row's put. The first number must be free, so only one batch gets it.</summary>
        internal static ConditionKind ConditionOf(int row) =>
            row == 0 && !SagaFaults.AppendAnyway ? ConditionKind.NotExists : ConditionKind.None;
    }

    /// <summary>
    /// Call a service, then call <see cref="SagaDriver.Answered"/>. Other effects need not wait for it.
    /// </summary>
    /// <param name="Step">The call to make.</param>
    public sealed record Call(SagaAction.Call Step) : SagaEffect;

    /// <summary>Ask again at this time. Null: ask again when a request or an answer arrives.</summary>
    /// <param name="Until">The time.</param>
    public sealed record Wait(DateTimeOffset? Until) : SagaEffect;
}

/// <summary>The outcome of an append.</summary>
internal enum SagaAppendOutcome
{
    /// <summary>The rows are durable.</summary>
    Appended,

    /// <summary>These rows were not appended, because another activation had already appended a row.</summary>
    Lost,

    /// <summary>The rows were not appended. Another attempt may succeed.</summary>
    NotApplied,

    /// <summary>The outcome is unknown. The rows may still appear.</summary>
    Unknown,

    /// <summary>These rows were not appended, because the request with this stamp had already taken effect.</summary>
    Repeated,

    /// <summary>These rows were not appended, because another request has used the stamp's key.</summary>
    StampMismatch,
}
