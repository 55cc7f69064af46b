namespace GrainDb.Shared.Admission;

/// <summary>The connections that a node has accepted and does not serve yet. Each of them stands for a call.</summary>
internal interface IWaitingConnections
{
    int Count { get; }

    /// <summary>Says that calls wait for room, so that further connections would only bring more that wait.</summary>
    /// <param name="isOverloaded">Whether there is an overload, or one seems to begin.</param>
    void HoldBack(bool isOverloaded);
}
