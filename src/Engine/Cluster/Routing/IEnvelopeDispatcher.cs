using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>What a <see cref="Mailbox"/> needs of its node.</summary>
internal interface IEnvelopeDispatcher
{
    /// <summary>Whether requests may go to a node as letters.</summary>
    bool MayPost(string node);

    /// <summary>Begins to answer a request, without waiting for the disk.</summary>
    /// <returns>False if it did nothing, so that the request needs its own call.</returns>
    bool TryAnswer(RangeId range, object? request, Reply reply);

    void ReportFailure(Exception exception);
}
