using GrainDb.Membership.Leading;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Wire;

namespace GrainDb.Membership;

/// <summary>
/// Reads the leader's verdicts on a starting node. A process of the same name that was just killed is soon forgotten;
/// one that runs is heard again and again.
/// </summary>
internal sealed class NameWait(TimeProvider time)
{
    private static readonly TimeSpan WaitTimeout = MemberLiveness.Recently * 4;

    private long? _inUseSince;

    /// <returns>False if the node should ask again.</returns>
    /// <exception cref="StartRefusedException">The node must not start.</exception>
    public bool IsDone(Verdict verdict)
    {
        _inUseSince = verdict.Kind == VerdictKind.NameInUse ? _inUseSince ?? time.GetTimestamp() : null;
        if (
            verdict.Kind == VerdictKind.Refused
            || (_inUseSince is { } since && time.GetElapsedTime(since) > WaitTimeout)
        )
            throw new StartRefusedException(verdict.Reason);
        return verdict.Kind == VerdictKind.Done;
    }
}
