namespace GrainDb.Engine.Sagas;

/// <summary>The status of a saga. The names are stored.</summary>
internal enum SagaStatus
{
    /// <summary>Started, but no step is scheduled yet.</summary>
    Pending,

    /// <summary>Running its steps.</summary>
    Running,

    /// <summary>Waiting for the next attempt, a signal or a timer.</summary>
    Waiting,

    /// <summary>Undoing its steps.</summary>
    Compensating,

    /// <summary>
    /// A step after the pivot keeps failing, or a step can never succeed as it is defined. The saga tries it again at
    /// long intervals.
    /// </summary>
    StuckForward,

    /// <summary>A compensation keeps failing. The saga tries it again at long intervals.</summary>
    StuckBackward,

    /// <summary>Every step had its effect, unless it was left out or is optional. Final.</summary>
    Completed,

    /// <summary>Every effect is undone, each with a recorded outcome. Final.</summary>
    Compensated,

    /// <summary>A person ended the saga. Final.</summary>
    ClosedManually,
}

/// <summary>The status of one step.</summary>
internal enum SagaStepStatus
{
    /// <summary>Not scheduled yet.</summary>
    NotStarted,

    /// <summary>Scheduled. The step may have had its effect.</summary>
    Scheduled,

    /// <summary>The step had its effect.</summary>
    Completed,

    /// <summary>The service refused. There is no effect.</summary>
    Rejected,

    /// <summary>A person marked the step as completed. A saga that turns back undoes it like a completed one.</summary>
    Skipped,

    /// <summary>The compensation is being called.</summary>
    Undoing,

    /// <summary>Undone, or marked as undone by a person.</summary>
    Undone,

    /// <summary>The step's condition was false, so it was never called.</summary>
    LeftOut,

    /// <summary>An optional step has used all of its attempts. It may have had its effect.</summary>
    Failed,
}
