namespace GrainDb.Api.Sagas;

/// <summary>The closed sets of sagas. The API gets these words as text; a test compares them with the engine.</summary>
internal static class SagaWords
{
    public const string Statuses =
        "pending running waiting compensating stuckForward stuckBackward completed compensated closedManually";
    public const string StepKinds = "compensatable pivot retriable";
    public const string StepStatuses = "notStarted scheduled completed rejected skipped undoing undone leftOut failed";
    public const string Actions = "pause resume retry skip markUndone compensate close";
    public const string Events =
        "started stepScheduled attemptFailed stepCompleted stepRejected stepLeftOut undoScheduled undoCompleted "
        + "pivotPassed signalReceived cancelRequested deadlinePassed stuck operator moved failedOver ended";
}
