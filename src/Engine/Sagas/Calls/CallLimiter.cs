namespace GrainDb.Engine.Sagas;

/// <summary>
/// Bounds the calls that the sagas of one node have under way. Further calls wait in the order of their arrival, before
/// their timeouts begin. Without a bound, a backlog makes all calls slow at once, so that none of them ends in time.
/// <para>
/// An external service has one queue, whose bound is large, because its calls mostly wait.
/// </para>
/// <para>
/// A transactional action has a queue of its own, which it shares with its compensation. Transactions on a busy key
/// commit one after the other, and one that has waited two seconds for its claim begins without it and makes the others
/// conflict. So this bound follows the time that the calls take. It grows by one with each quick call that had others
/// waiting, and shrinks by one with each slow call. On different keys it thus stays out of the way. On a busy key it
/// settles where the calls of all nodes together wait far less than those two seconds.
/// </para>
/// Thread-safe.
/// </summary>
/// <remarks>
/// The bound goes by time because a node cannot know a step's keys beforehand, and sees no conflicts of a step in
/// another program. So an action that is always slow stays at the lowest bound.
/// </remarks>
internal sealed class CallLimiter(TimeProvider time)
{
    /// <summary>A service that takes ten seconds still gets 25 calls a second from each node.</summary>
    public const int MaxExternal = 256;

    /// <summary>The bound of a transactional action at first, and while its calls are slow.</summary>
    public const int MinTransactional = 8;

    /// <summary>The bound of a transactional action while its calls are quick.</summary>
    public const int MaxTransactional = 64;

    /// <summary>A tenth of the longest wait for a claim, because the bound can double before a call shows it.</summary>
    public static readonly TimeSpan SlowCall = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();

    /// <summary>Only queues with permits. The action is null for an external service.</summary>
    private readonly Dictionary<(string Service, string? Action), CallQueue> _queues = [];

    /// <summary>The number of calls that wait for their turn.</summary>
    public int Waiting
    {
        get
        {
            lock (_gate)
                return _queues.Values.Sum(queue => queue.Waiters.Count);
        }
    }

    /// <summary>Whether all permits have been released.</summary>
    public bool IsEmpty
    {
        get
        {
            lock (_gate)
                return _queues.Count == 0;
        }
    }

    /// <summary>Asks for a permit to call a step or its compensation. The caller must release it.</summary>
    /// <param name="step">The step.</param>
    /// <param name="kind">What carries out the step.</param>
    /// <param name="onGranted">
    /// Is called if the permit is granted later, on the thread that releases another one. It must not block.
    /// </param>
    /// <returns>Null if such calls have no bound.</returns>
    public Permit? Request(SagaStep step, SagaCallKind kind, Action onGranted)
    {
        if (kind == SagaCallKind.BuiltIn)
            return null;
        var key = (step.Service, kind == SagaCallKind.Transactional ? step.Action : null);
        lock (_gate)
        {
            if (!_queues.TryGetValue(key, out var queue))
                _queues[key] = queue = new CallQueue(key);
            var permit = new Permit(this, queue, onGranted);
            if (queue.Granted < queue.Bound)
                permit.Grant();
            else
                queue.Waiters.AddLast(permit.Place);
            return permit;
        }
    }

    private long GetTimestamp() => time.GetTimestamp();

    private void Release(Permit permit, CallQueue queue, long? begunAt)
    {
        List<Permit> granted = [];
        lock (_gate)
        {
            if (permit.IsGranted)
                queue.Granted--;
            else
                queue.Waiters.Remove(permit.Place);
            if (begunAt is { } begun)
                queue.Adapt(time.GetElapsedTime(begun));
            while (queue.Granted < queue.Bound && queue.Waiters.First is { Value: var next })
            {
                queue.Waiters.RemoveFirst();
                next.Grant();
                granted.Add(next);
            }

            if (queue.Granted == 0)
                _queues.Remove(queue.Key);
        }

        foreach (var next in granted)
            next.OnGranted();
    }

    /// <summary>A place in a queue, and then the right to make one call. One thread at a time may use it.</summary>
    internal sealed class Permit(CallLimiter limiter, CallQueue queue, Action onGranted)
    {
        private volatile bool _isGranted;
        private long? _begunAt;

        /// <summary>Whether the turn has come.</summary>
        public bool IsGranted => _isGranted;

        internal LinkedListNode<Permit> Place => field ??= new(this);

        internal Action OnGranted => onGranted;

        /// <summary>Reports that the call begins.</summary>
        public void Begin() => _begunAt = limiter.GetTimestamp();

        /// <summary>Reports that the call has ended or is no longer wanted. Call it once.</summary>
        public void Release() => limiter.Release(this, queue, _begunAt);

        internal void Grant()
        {
            queue.Granted++;
            _isGranted = true;
        }
    }

    /// <summary>Requires the gate. Invariant: permits wait only while <see cref="Granted"/> is at the bound.</summary>
    internal sealed class CallQueue((string Service, string? Action) key)
    {
        public (string Service, string? Action) Key { get; } = key;

        public LinkedList<Permit> Waiters { get; } = new();

        public int Granted { get; set; }

        public int Bound { get; private set; } = key.Action is null ? MaxExternal : MinTransactional;

        public void Adapt(TimeSpan duration)
        {
            if (Key.Action is null)
                return;
            if (duration >= SlowCall)
                Bound = Math.Max(Bound - 1, MinTransactional);
            else if (Waiters.Count > 0)
                Bound = Math.Min(Bound + 1, MaxTransactional);
        }
    }
}
