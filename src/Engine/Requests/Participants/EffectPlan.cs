using System.Text.Json;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Participants;

/// <summary>What a service decides to do for a step, given the rows that it knows.</summary>
internal abstract record EffectPlan
{
    /// <summary>Carry out the step.</summary>
    /// <param name="Checks">Checks of everything that the plan depends on.</param>
    /// <param name="Writes">The business rows.</param>
    /// <param name="Output">The output that the saga gets.</param>
    public sealed record Carry(
        IReadOnlyList<TransactCheck> Checks,
        IReadOnlyList<TransactWrite> Writes,
        JsonElement Output
    ) : EffectPlan;

    /// <summary>Refuse the step for a business reason.</summary>
    /// <param name="Checks">Checks of everything that the refusal depends on.</param>
    /// <param name="Reason">The business reason.</param>
    public sealed record Reject(IReadOnlyList<TransactCheck> Checks, string Reason) : EffectPlan
    {
        /// <summary>What compensations get beside the reason; undefined for nothing.</summary>
        public JsonElement Details { get; init; }
    }

    /// <summary>The service cannot decide, because rows are missing or invalid.</summary>
    /// <param name="Reason">What is wrong with the rows.</param>
    public sealed record Broken(string Reason) : EffectPlan;
}

/// <summary>The business effect of one step. Pure: the same rows give the same plan.</summary>
internal interface IEffect
{
    /// <summary>
    /// The rows that a plan cannot do without. Rows that many calls write do not belong here: reading them waits for
    /// earlier writers.
    /// </summary>
    IReadOnlyList<string> Needed { get; }

    /// <summary>All rows that the plan's checks mention.</summary>
    IReadOnlyList<string> Rows { get; }

    /// <summary>
    /// Plans the action. It assumes that rows which were not read are as they should be; the checks find out.
    /// </summary>
    EffectPlan Do(KnownRows rows);

    /// <summary>Plans the compensation. It adds and never restores an old value.</summary>
    /// <param name="rows">All rows.</param>
    /// <param name="output">The output of the action.</param>
    EffectPlan Undo(KnownRows rows, JsonElement output);
}
