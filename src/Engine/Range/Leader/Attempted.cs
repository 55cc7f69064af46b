using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The result of an attempt under the replica's gate: an answer, or an event that must come before the next attempt.
/// </summary>
/// <param name="Answer">
/// The answer. It may be completed later, by the log. Empty if <paramref name="Blocked"/> is set.
/// </param>
/// <param name="Blocked">The event to wait for without the gate; null if there is an answer.</param>
internal readonly record struct Attempted<T>(ValueTask<T> Answer, Task? Blocked)
{
    /// <summary>Work that must begin without the gate, and end before the next attempt; null for none.</summary>
    public Func<Task>? Then { get; private init; }

    public static Attempted<T> After(Task blocked) => new(default, blocked);

    public static Attempted<T> After(Func<Task> work) => new(default, Task.CompletedTask) { Then = work };

    /// <summary>Returns an answer that is given once the log has committed what it depends on.</summary>
    public static Attempted<T> Once(
        ValueTask<WriteResult> logged,
        Func<Failure, T> failed,
        Func<WriteResult, T> done
    ) => new(MapAsync(logged, failed, done), null);

    // In a conditional expression a null becomes an answer too. So return null for "no attempt" in a separate
    // statement.
    public static implicit operator Attempted<T>(T answer) => new(new(answer), null);

    private static async ValueTask<T> MapAsync(
        ValueTask<WriteResult> logged,
        Func<Failure, T> failed,
        Func<WriteResult, T> done
    )
    {
        var result = await logged;
        return result.Failure is { } failure ? failed(failure) : done(result);
    }
}
