using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Answers the calls to this node's leader of one range. Calls that find a campaign or a handover under way wait for
/// its end, for a moment. Not thread-safe: its grain runs one task at a time.
/// </summary>
internal class LeaderEndpoint(
    RangeId range,
    string node,
    ILeaderHost host,
    LeaderCampaign campaign,
    ControlOptions options,
    TimeProvider time
) : LeaderOperations
{
    private Task<bool>? _campaign;

    /// <summary>
    /// Why the last campaign was lost, and when. Callers are told for as long as no search would repeat it.
    /// </summary>
    private (Failure? Failure, long At) _lost;

    protected RangeId Range => range;

    /// <summary>Campaigns unless this node leads, and returns whether it does.</summary>
    /// <remarks>Callers share a campaign that runs, because each would hold the acceptor's lock for seconds.</remarks>
    public Task<bool> CampaignAsync(ElectionReason reason) =>
        _campaign is { IsCompleted: false } ? _campaign : _campaign = RunCampaignAsync(reason);

    /// <summary>Also asks this node's leaders of <see cref="RangeChanges.Others"/>.</summary>
    public override ValueTask<RangeChangesResult> ChangesAsync(
        RangeChanges request,
        CancellationToken cancellationToken
    ) =>
        request.Others is null
            ? base.ChangesAsync(request, cancellationToken)
            : AskAllForChangesAsync(request, cancellationToken);

    /// <remarks>Most calls find a leader at once, and then need nothing of their own.</remarks>
    protected override ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask,
        string method = ""
    ) => host.FindLeader(range) is { } leader ? ask(leader, request) : AskLaterAsync(request, ask);

    protected async Task<RangeLeader> RequireLeaderAsync() =>
        await FindLeaderAsync() ?? throw new GrainDbException(NoLeaderFailure());

    protected Failure NoLeaderFailure() =>
        NotLed.On(range, node, time.GetElapsedTime(_lost.At) < options.ActionPause * 2 ? _lost.Failure : null);

    private async ValueTask<TResult> AskLaterAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask
    )
        where TResult : IFailable<TResult>?
    {
        var began = time.GetTimestamp();
        return await FindLeaderAsync() is { } leader
            ? await ask(leader, Deduct(request, time.GetElapsedTime(began)))
            : TResult.Failed(NoLeaderFailure());
    }

    private async ValueTask<RangeChangesResult> AskAllForChangesAsync(
        RangeChanges request,
        CancellationToken cancellationToken
    )
    {
        var others = Task.WhenAll(request.Others!.Select(AskOtherAsync));
        var own = await base.ChangesAsync(request, cancellationToken);
        return own with { Others = await others };

        // One commit can exceed the limit of an answer, and many such answers would exceed that of a message.
        async Task<RangeChangesResult?> AskOtherAsync(AskedRange other)
        {
            if (host.FindLeader(other.Range) is not { } leader)
                return null;
            var answer = await leader.ChangesAsync(request with { Generation = other.Generation }, cancellationToken);
            return answer.Changes.Sum(change => (long)change.Bytes) <= request.MaxBytes ? answer : null;
        }
    }

    private async Task<bool> RunCampaignAsync(ElectionReason reason)
    {
        _lost = (await campaign.RunAsync(range, reason), time.GetTimestamp());
        return _lost.Failure is null;
    }

    private async Task<RangeLeader?> FindLeaderAsync()
    {
        if (host.FindLeader(range) is null)
            await host.AttemptEndedAsync(range, options.LeaderWait);
        return host.FindLeader(range);
    }
}
