using GrainDb.Client;

namespace GrainDb.Faults.Keys;

/// <summary>One kind of write of <see cref="GrainDbClient"/>. Each call has a name that no other has used.</summary>
/// <param name="Kind">For a person.</param>
/// <param name="Call">Gets the client under test and the name. Returns false for "no".</param>
/// <param name="HasEffect">Whether the call with a name has ever taken effect.</param>
internal sealed record ClientWrite(
    string Kind,
    Func<GrainDbClient, string, Task<bool>> Call,
    Func<string, Task<bool>> HasEffect
)
{
    /// <summary>Whether a call that succeeds takes its effect back.</summary>
    public bool UndoesItself { get; init; }

    /// <summary>Makes what the call needs.</summary>
    public Func<string, Task> Prepare { get; init; } = _ => Task.CompletedTask;

    /// <summary>Runs after a "no", and makes the condition true, so that a late attempt would apply.</summary>
    public Func<string, Task> Tempt { get; init; } = _ => Task.CompletedTask;
}
