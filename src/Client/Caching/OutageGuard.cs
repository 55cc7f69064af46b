using GrainDb.Client.Core;

namespace GrainDb.Client.Caching;

/// <summary>
/// A circuit breaker. After the database failed to answer, calls fail at once, so that a program goes on without its
/// cache. One call a second is a trial, and any answer ends the outage.
/// </summary>
internal sealed class OutageGuard(TimeProvider time)
{
    public static readonly TimeSpan TrialInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private volatile Failure? _outage;
    private long _lastTrial;

    /// <exception cref="GrainDbException">The database is down, and this call is no trial.</exception>
    public void Admit()
    {
        if (_outage is not { } outage)
            return;
        lock (_lock)
        {
            if (time.GetElapsedTime(_lastTrial) >= TrialInterval)
            {
                _lastTrial = time.GetTimestamp();
                return;
            }
        }

        throw new GrainDbException(
            outage with
            {
                Outcome = Outcome.NotApplied,
                Detail = $"The cache did not ask the database, because it has just failed: {outage.Detail}",
            }
        );
    }

    public void NoteAnswer() => _outage = null;

    /// <summary>A refusal of the request itself is an answer too.</summary>
    public void Note(Failure failure)
    {
        var isAnswer =
            failure.Code == Failure.TooManySiblings
            || failure is { IsTemporary: false, IsOfEndpoint: false, Outcome: not Outcome.Unknown };
        lock (_lock)
        {
            if (_outage is null)
                _lastTrial = time.GetTimestamp();
            _outage = isAnswer ? null : failure;
        }
    }
}
