namespace GrainDb.Engine.Sagas;

/// <summary>
/// The permits of one <see cref="SagaDriver"/>, by the names of their steps. A call that waits for its turn is not
/// under way: it has only a place in a queue, and the driver decides anew whether to make it. Not thread-safe.
/// </summary>
/// <param name="request">
/// Asks the node's <see cref="CallLimiter"/>, and has the host ask the driver again when the turn comes later. It
/// returns null for a call without a bound.
/// </param>
internal sealed class SagaPermits(Func<SagaStep, CallLimiter.Permit?> request)
{
    private readonly List<Waiter> _waiters = [];
    private readonly Dictionary<string, CallLimiter.Permit> _running = new(StringComparer.Ordinal);

    /// <summary>Whether a call waits for its turn.</summary>
    public bool IsWaiting => _waiters.Count > 0;

    /// <summary>The steps whose calls wait for their turns.</summary>
    public IEnumerable<SagaStep> Waiting => _waiters.Select(waiter => waiter.Step);

    /// <summary>Returns whether a new turn has come. A waiting call begins only after this has noticed it.</summary>
    public bool NoticeTurns()
    {
        var hasCome = false;
        foreach (var waiter in _waiters)
        {
            if (waiter is { HasTurn: false, Permit.IsGranted: true })
                hasCome = waiter.HasTurn = true;
        }

        return hasCome;
    }

    /// <summary>Returns whether a call may begin now. Otherwise the step has a place in its queue.</summary>
    public bool TryBegin(SagaStep step)
    {
        if (_waiters.Find(each => each.Step.Name == step.Name) is not { } waiter)
        {
            if (request(step) is not { } permit)
                return true;
            waiter = new Waiter(step, permit) { HasTurn = permit.IsGranted };
            _waiters.Add(waiter);
        }

        if (!waiter.HasTurn && !SagaFaults.CallOutOfTurn)
            return false;
        _waiters.Remove(waiter);
        _running.Add(step.Name, waiter.Permit);
        waiter.Permit.Begin();
        return true;
    }

    /// <summary>Reports that a step's call has ended.</summary>
    public void End(string step)
    {
        if (_running.Remove(step, out var permit))
            permit.Release();
    }

    /// <summary>Gives up the places of all steps that these actions do not call.</summary>
    public void KeepPlacesOf(IReadOnlyList<SagaAction> actions)
    {
        for (var i = _waiters.Count - 1; i >= 0; i--)
        {
            var waiter = _waiters[i];
            if (actions.OfType<SagaAction.Call>().Any(call => call.Step.Step.Name == waiter.Step.Name))
                continue;
            _waiters.RemoveAt(i);
            if (!SagaFaults.KeepUnusedPermit)
                waiter.Permit.Release();
        }
    }

    /// <summary>Releases all permits, because the activation ends.</summary>
    public void ReleaseAll()
    {
        KeepPlacesOf([]);
        foreach (var step in _running.Keys.ToList())
            End(step);
    }

    private sealed record Waiter(SagaStep Step, CallLimiter.Permit Permit)
    {
        public bool HasTurn { get; set; }
    }
}
