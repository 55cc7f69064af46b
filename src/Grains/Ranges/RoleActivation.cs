using GrainDb.Engine.Control;
using GrainDb.Engine.Maintenance;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>Ties one activation to its role: whichever ends first ends the other.</summary>
internal sealed class RoleActivation(IGrainContext context, RangeRole role, RangeId range, RangeRoles roles)
{
    /// <summary>
    /// A grain outlives its role by so many looks. A leader that has split its range is soon elected again, and one
    /// that has lost a campaign tells callers the reason for twice <see cref="ControlOptions.ActionPause"/>.
    /// </summary>
    private const int SpareLooks = 3;

    private static readonly DeactivationReason RoleEnded = new(
        DeactivationReasonCode.ApplicationRequested,
        "its role has ended"
    );

    private readonly TaskCompletionSource _deactivating = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _idleLooks;
    private int _longCalls;
    private Task _ending = Task.CompletedTask;

    /// <summary>Deactivates the grain if its role has ended some looks ago.</summary>
    public void Look()
    {
        if (roles.Holds(role, range))
            Volatile.Write(ref _idleLooks, 0);
        else if (Interlocked.Increment(ref _idleLooks) > SpareLooks)
            context.Scheduler.QueueAction(DeactivateIfIdle);
    }

    /// <summary>
    /// Runs a long call. A deactivation would hold all new calls back until its end, and it may be waiting for one of
    /// them. So the node keeps the grain meanwhile. If Orleans deactivates it, the work goes on without its caller.
    /// </summary>
    public async Task<T> RunLongAsync<T>(Func<Task<T>> work)
    {
        var running = KeepDuringAsync(() => Task.Run(work));
        if (await Task.WhenAny(running, _deactivating.Task) == running)
            return await running;
        running.Ignore();
        throw new GrainDbException(
            Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                $"the leader of range {range} was deactivated; the work may go on"
            )
        );
    }

    /// <summary>Keeps the grain during a call, though it has no role.</summary>
    public async Task<T> KeepDuringAsync<T>(Func<Task<T>> call)
    {
        _longCalls++;
        try
        {
            return await call();
        }
        finally
        {
            _longCalls--;
            Volatile.Write(ref _idleLooks, 0);
        }
    }

    /// <summary>
    /// For a leader: Orleans now holds new calls back, and waits for the running ones. That of a change feed waits for
    /// seconds, unless the leadership ends.
    /// </summary>
    public void OnDeactivating(DeactivationReason reason)
    {
        _ending = EndRoleAsync(reason, CancellationToken.None);
        if (reason.ReasonCode != DeactivationReasonCode.ShuttingDown)
            _deactivating.TrySetResult();
    }

    /// <summary>A leader's role ends a second time here, because a running campaign may have won meanwhile.</summary>
    public async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        await _ending;
        await EndRoleAsync(reason, cancellationToken);
    }

    /// <summary>A role that began while its idle grain was deactivated stays, and gets a new activation.</summary>
    private Task EndRoleAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        reason.ReasonCode == DeactivationReasonCode.ShuttingDown || reason.Description == RoleEnded.Description
            ? Task.CompletedTask
            : Task.Run(() => roles.EndAsync(role, range, cancellationToken), CancellationToken.None);

    private void DeactivateIfIdle()
    {
        if (_longCalls == 0 && !roles.Holds(role, range))
            context.Deactivate(RoleEnded, CancellationToken.None);
    }
}
