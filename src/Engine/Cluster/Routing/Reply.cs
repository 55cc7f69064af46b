using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Routing;

/// <summary>The way back to the sender of a letter.</summary>
internal readonly struct Reply(Outbox outbox, long ticket, IEnvelopeDispatcher dispatcher)
{
    /// <summary>
    /// Sends the answer when it is there. Returns true, for <see cref="IEnvelopeDispatcher.TryAnswer"/>.
    /// </summary>
    public bool With<T>(ValueTask<T> answering)
    {
        _ = SendAsync(answering);
        return true;
    }

    private async Task SendAsync<T>(ValueTask<T> answering)
    {
        try
        {
            object? answer = await answering;
            outbox.Add(new(LetterKind.Answer, ticket, 0, answer), LetterSizes.OfAnswer(answer));
        }
        catch (Exception exception)
        {
            Fail(exception);
        }
    }

    public void Return() => outbox.Add(new(LetterKind.Returned, ticket, 0, null), 0);

    public void Fail(Exception exception)
    {
        outbox.Add(new(LetterKind.Unanswered, ticket, 0, null), 0);
        dispatcher.ReportFailure(exception);
    }
}
