using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// One candidate's campaign for leadership: (0) it asks whether a quorum would promise. That changes nothing, so a
/// candidate that does not hear a leader cannot depose it while the others do. (1) It promises itself a higher epoch,
/// durably, and asks the others for theirs. (2) With a quorum of promises it copies the best of their logs, and asks
/// again if the configuration in that log has other voters. (3) It waits until its clock is above everything that
/// earlier leaders may have read or written. When a lease stands in the way, it asks again once that is over.
/// <para>
/// It stops when its own replica follows another candidate. After a crash only the promises remain; they delay leaders
/// of lower epochs only.
/// </para>
/// </summary>
internal sealed class Campaign(
    ReplicaAcceptor acceptor,
    IReplicaTransport transport,
    Candidate candidate,
    TimeProvider time
)
{
    /// <summary>After so many unanswered fetches in a row the source is asked for its promise again.</summary>
    private const int MaxSilentFetches = 3;

    private readonly Lock _gate = new();
    private readonly Dictionary<Guid, PromiseAnswer> _granted = [];
    private readonly ReplicationOptions _options = acceptor.Options;
    private volatile bool _stopped;

    /// <summary>The epoch that it wants to lead.</summary>
    public Epoch Epoch { get; private set; }

    /// <summary>After it won: no other leader reads or writes at or below it any more.</summary>
    public Timestamp LowWater { get; private set; }

    /// <summary>The replica follows somebody else.</summary>
    public void Stop() => _stopped = true;

    /// <summary>Runs until it wins or cannot win.</summary>
    /// <returns>Null when it won.</returns>
    public async Task<Failure?> RunAsync()
    {
        var started = time.GetTimestamp();
        var seen = Later(acceptor.Replica.Promise.PromisedEpoch, acceptor.Replica.Log.LastEpoch);
        Epoch = seen.Next;
        var hint = "";
        var ownLease = TimeSpan.MaxValue;
        var isTrial = true;
        while (!_stopped && time.GetElapsedTime(started) < _options.CampaignTimeout)
        {
            if (!acceptor.Configuration.Contains(acceptor.Id))
                return Unavailable("this replica does not vote");
            Dictionary<Guid, PromiseAnswer> granted = isTrial ? [] : _granted;
            var own = AskSelf(isTrial);
            if (own.Outcome is PromiseOutcome.Recovering or PromiseOutcome.UnknownReplica)
                return Unavailable("this replica has no complete copy of the range yet");
            var round = own.Outcome == PromiseOutcome.Granted ? await AskOthersAsync(own, granted, isTrial) : [own];
            if (
                round
                    .Where(answer => answer.Outcome == PromiseOutcome.HigherEpoch)
                    .Select(answer => answer.PromisedEpoch)
                    .DefaultIfEmpty()
                    .Max()
                    is var higher
                && higher >= Epoch
            )
            {
                lock (_gate)
                {
                    _granted.Clear(); // a late promise of the earlier epoch must not count for the next
                    Epoch = higher.Next;
                }

                isTrial = true;
                hint = $"epoch {higher} is promised to another candidate";
                await Task.Delay(Pause(), time);
            }
            else if (IsQuorum(granted))
            {
                if (isTrial)
                {
                    isTrial = false;
                    continue;
                }

                if (await AdoptBestAsync(started) is { } failure)
                    return failure;

                // The best log may say that this replica was replaced. As a leader it would be deleted, and has no part
                // in a split.
                if (!_stopped && HasBestOfQuorum() && acceptor.Configuration.Contains(acceptor.Id))
                {
                    if (await TryRaiseClockAsync(started))
                        return null;
                    hint = "the clock is too far behind earlier leaders";
                }
            }
            else
            {
                var waits = round
                    .Where(answer => answer.LeaseRemaining > TimeSpan.Zero)
                    .Select(answer => answer.LeaseRemaining)
                    .ToList();
                hint = waits.Count > 0 ? "another leader's lease is running" : "too few replicas respond";
                var leading =
                    own.Outcome == PromiseOutcome.LeaseRunning && acceptor.LeaderNode != candidate.Node
                        ? acceptor.LeaderNode
                        : null;
                if (leading is not null && own.LeaseRemaining > ownLease)
                    return Unavailable($"{leading} leads, and has just been heard of");
                ownLease = own.LeaseRemaining;

                // The holder may release its lease earlier.
                var wait = waits.Count > 0 ? waits.Min() + TimeSpan.FromMilliseconds(1) : _options.RetryPause;
                await Task.Delay(wait < _options.RetryPause ? wait : _options.RetryPause, time);
            }
        }

        return Unavailable(_stopped ? "the range follows another leader" : $"no quorum of promises: {hint}");
    }

    private PromiseAnswer AskSelf(bool isTrial)
    {
        var request = RequestFor(acceptor.Id, isTrial);
        return ReplicationFaults.NoSelfPromise ? acceptor.Peek() : acceptor.Promise(request);
    }

    /// <returns>The answers that came before the round was decided.</returns>
    private async Task<List<PromiseAnswer>> AskOthersAsync(
        PromiseAnswer own,
        Dictionary<Guid, PromiseAnswer> granted,
        bool isTrial
    )
    {
        var round = new List<PromiseAnswer>();
        var decided = new TaskCompletionSource();
        List<ReplicaDescriptor> missing;
        lock (_gate)
        {
            granted[acceptor.Id] = own;
            missing = [.. acceptor.Configuration.Members.Where(member => !granted.ContainsKey(member.Id))];
        }

        var left = missing.Count;
        foreach (var member in missing)
            _ = AskAsync(member);
        if (left > 0)
            await decided.Task;
        lock (_gate)
            return [.. round];

        async Task AskAsync(ReplicaDescriptor member)
        {
            var (epoch, request) = (Epoch, RequestFor(member.Id, isTrial));
            var answer = await TryPromiseAsync(member, request);
            bool complete;
            lock (_gate)
            {
                left--;
                if (answer is not null && epoch == Epoch && acceptor.Replica.Clock.TryReceive(answer.Clock))
                {
                    round.Add(answer);
                    if (answer.Outcome == PromiseOutcome.Granted)
                        granted[member.Id] = answer;
                }

                complete = left == 0 || Quorum.IsReached(acceptor.Configuration, granted.ContainsKey);
            }

            if (complete)
                decided.TrySetResult();
        }
    }

    /// <summary>A call that fails counts as unanswered, so that every round ends.</summary>
    private async Task<PromiseAnswer?> TryPromiseAsync(ReplicaDescriptor member, PromiseRequest request)
    {
        try
        {
            return await transport.PromiseAsync(member, request);
        }
        catch (Exception)
        {
            return null;
        }
    }

    private PromiseRequest RequestFor(Guid replica, bool isTrial) =>
        new()
        {
            Replica = replica,
            Epoch = Epoch,
            Candidate = candidate,
            Clock = acceptor.Replica.Clock.Now(),
            IsTrial = isTrial,
        };

    private bool IsQuorum(Dictionary<Guid, PromiseAnswer> granted)
    {
        lock (_gate)
            return Quorum.IsReached(acceptor.Configuration, granted.ContainsKey);
    }

    /// <summary>
    /// Whether no replica that promised has a better log than this one, and they are a quorum under the configuration
    /// of this log, which may come from another replica by now. Also notices a source that was given up, and a promise
    /// that came late.
    /// </summary>
    private bool HasBestOfQuorum()
    {
        lock (_gate)
        {
            return _granted.TryGetValue(acceptor.Id, out var own)
                && _granted.Values.All(grant =>
                    (grant.LastEpoch, grant.LastLsn).CompareTo((own.LastEpoch, own.LastLsn)) <= 0
                )
                && (ReplicationFaults.NoRecheck || Quorum.IsReached(acceptor.Configuration, _granted.ContainsKey));
        }
    }

    /// <summary>
    /// Makes this log equal to the best one. Gives the source up, for another round, if it stops answering or has
    /// nothing to send. When the time is up, the source is suggested as the leader. What was copied by then stays, so
    /// the next campaign is shorter.
    /// </summary>
    private async Task<Failure?> AdoptBestAsync(long started)
    {
        if (ReplicationFaults.NoSelfPromise)
            acceptor.ForcePromise(Epoch, candidate);
        Guid source;
        PromiseAnswer best;
        lock (_gate)
        {
            (source, best) = _granted.MaxBy(grant =>
                (grant.Value.LastEpoch, grant.Value.LastLsn, grant.Key == acceptor.Id)
            );
            if (source == acceptor.Id)
                return null;
        }

        if (acceptor.Configuration.Members.FirstOrDefault(member => member.Id == source) is not { } from)
        {
            lock (_gate)
                _granted.Remove(source);
            return null;
        }

        var log = acceptor.Replica.Log;
        var next = log.LastLsn < best.LastLsn ? log.LastLsn.Next : acceptor.Applier.CommitLsn.Next;
        var silent = 0;
        while (!_stopped && next <= best.LastLsn)
        {
            if (time.GetElapsedTime(started) >= _options.CampaignTimeout)
            {
                return Unavailable($"this replica lacks too much to lead in time; {from.Node} has the log");
            }

            var answer = await transport.FetchAsync(
                from,
                new FetchRequest(source, Epoch, candidate, next, _options.MaxAppendBytes)
            );
            if (answer is { IsTruncated: true })
            {
                return Unavailable($"this replica is too far behind to lead; {from.Node} has the log");
            }

            if (
                answer is { IsServed: false } or { Records.IsEmpty: true }
                || (answer is null && ++silent == MaxSilentFetches)
            )
            {
                lock (_gate)
                    _granted.Remove(source);
                return null;
            }

            if (answer is null)
                continue;
            silent = 0;
            if (
                acceptor.TryAdopt(Epoch, candidate, new(next.Value - 1), answer.PrevEpoch, answer.Records) is
                { } adopted
            )
                next = adopted.Next;
            else if (next != acceptor.Applier.CommitLsn.Next)
                // The logs differ: go on from the last record that is certainly equal.
                next = acceptor.Applier.CommitLsn.Next;
            else
                return Unavailable("the range follows another leader");
        }

        lock (_gate)
        {
            if (_granted.TryGetValue(acceptor.Id, out var own))
                _granted[acceptor.Id] = own with { LastEpoch = best.LastEpoch, LastLsn = best.LastLsn };
        }

        return null;
    }

    /// <summary>Waits until the clock is above everything that earlier leaders may have read or written.</summary>
    /// <returns>False when the time of the campaign is up, or the range follows another candidate.</returns>
    private async Task<bool> TryRaiseClockAsync(long started)
    {
        var clock = acceptor.Replica.Clock;
        lock (_gate)
        {
            LowWater = Timestamp.Later(clock.Now(), acceptor.Replica.Log.LastTimestamp);
            foreach (var grant in _granted.Values)
                LowWater = Timestamp.Later(LowWater, Timestamp.Later(grant.MaxLeaseTimestamp, grant.Closed));
        }

        if (ReplicationFaults.NoLowWater)
            return true;
        while (!clock.TryReceive(LowWater))
        {
            if (_stopped || time.GetElapsedTime(started) >= _options.CampaignTimeout)
                return false;
            await Task.Delay(_options.RetryPause, time);
        }

        return !_stopped;
    }

    /// <summary>Differs between candidates, so that two of them do not keep deposing each other.</summary>
    private TimeSpan Pause() => _options.RetryPause * (1 + (candidate.Nonce.ToByteArray()[^1] / (double)byte.MaxValue));

    private Failure Unavailable(string why) =>
        Failure.NotApplied(ErrorCode.Unavailable, $"range {acceptor.Replica.Range} has no leader: {why}");

    private static Epoch Later(Epoch left, Epoch right) => left > right ? left : right;
}
