using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Simulation.Control;

/// <summary>Takes a node's requests to the leaders that its <see cref="LeaderFinder"/> names.</summary>
internal sealed class ControlRequests(ControlNode node) : IRangeCloser
{
    private static readonly ControlOptions Options = ControlOptions.Default;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public Task<WriteResult> PutAsync(string keyspace, byte[] key, TimeSpan timeout) =>
        RunAsync(
            view => RangeOf(view, keyspace, key),
            (leader, range) => leader.WriteAsync(new([Put(key)], range.Generation)),
            timeout
        );

    public Task<ReadResult> GetAsync(string keyspace, byte[] key, TimeSpan timeout) =>
        RunAsync(
            view => RangeOf(view, keyspace, key),
            (leader, range) => leader.ReadAsync(new(key, Timestamp.Zero, range.Generation)),
            timeout
        );

    public async ValueTask<Failure?> CloseAsync(RangeId range, TimeSpan timeout, CancellationToken cancellationToken) =>
        await RunAsync(view => view.FindRange(range), (leader, _) => leader.CloseAsync(), timeout);

    public static KeyWrite Put(byte[] key) => new(key, WriteKind.Put, key, "", default, null);

    /// <summary>One attempt.</summary>
    public async Task<T> AskAsync<T>(RangeDescriptor range, Func<RangeLeader, ValueTask<T>> ask)
        where T : IFailable<T>?
    {
        try
        {
            if (node.Replicas.FindLeader(range.Id) is { } own)
                return await ask(own);
            var guess = node.Finder.Guess(range.Id, range);
            if (
                guess is not null
                && await AskAsync(range, guess, ask) is var first
                && !NotLed.IsAnswer(first?.Failure, range.Id, guess)
            )
                return first;
            return await node.Finder.SearchAsync(range, LeaderNeed.OfRequest with { Refusing = guess }) is { } found
                ? await AskAsync(range, found, ask)
                : T.Failed(Failure.NotApplied(ErrorCode.Unavailable, $"range {range.Id} is electing its leader"));
        }
        catch (GrainDbException exception)
        {
            return T.Failed(exception.Failure);
        }
    }

    private static RangeDescriptor? RangeOf(CatalogSnapshot view, string keyspace, byte[] key) =>
        view.FindActive(keyspace)?.Ranges.First(range => range.Contains(key));

    /// <summary>These requests may all be repeated, also after an unknown outcome.</summary>
    private async Task<T> RunAsync<T>(
        Func<CatalogSnapshot, RangeDescriptor?> find,
        Func<RangeLeader, RangeDescriptor, ValueTask<T>> ask,
        TimeSpan timeout
    )
        where T : IFailable<T>?
    {
        for (var budget = new TimeBudget(node.Time, timeout); ; )
        {
            var result =
                node.Catalog.Current is { } view && find(view) is { } range
                    ? await AskAsync(range, leader => ask(leader, range))
                    : T.Failed(Failure.NotApplied(ErrorCode.Unavailable, "this node does not know the range"));
            if (
                result?.Failure is not { } failure
                || !(failure.Outcome == Outcome.Unknown || RequestRules.IsWorthAnother(failure, waitsForLeader: true))
                || !await budget.TryPauseAsync(Pause, CancellationToken.None)
            )
                return result;
            await CatalogCalls.TryAsync(node.Catalog.RefreshAsync, Pause, node.Time, CancellationToken.None);
        }
    }

    private async Task<T> AskAsync<T>(RangeDescriptor range, string name, Func<RangeLeader, ValueTask<T>> ask)
        where T : IFailable<T>?
    {
        var began = node.Time.GetTimestamp();
        var call = node.Calls.CallAsync(name, $"request for {range.Id}", async there =>
        {
            if (there.Replicas.FindLeader(range.Id) is null)
                await there.Replicas.AttemptEndedAsync(range.Id, Options.LeaderWait);
            return there.Replicas.FindLeader(range.Id) is { } leader
                ? await ask(leader)
                : T.Failed(NotLed.On(range.Id, name, campaign: null));
        });
        await Task.WhenAny(call, Task.Delay(Options.CallSilence, node.Time));
        while (!call.IsCompleted && !node.Finder.IsReplaced(range.Id, range, name, node.Time.GetElapsedTime(began)))
            await Task.WhenAny(call, Task.Delay(Pause, node.Time));
        if (call.IsCompletedSuccessfully)
            return await call;
        if (call.IsFaulted)
            node.Finder.NoteSilence(range, name);
        return T.Failed(Failure.Unknown(ErrorCode.OutcomeUnknown, $"node {name} does not answer"));
    }
}
