using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Compares the own replica with another one: first the roots, then level by level the nodes under those that differ,
/// then the keys of leaves that differ, then the states of keys that differ, in both directions. Equal parts are never
/// sent.
/// <para>
/// What holds after a complete comparison: each replica has everything that the other had at the beginning. Every hash
/// of the other one is compared with an own hash that was taken later; if they are equal, so were the states under
/// them. Writes that come meanwhile may look like differences, which only costs sending their states.
/// </para>
/// </summary>
internal sealed class Exchange
{
    private const int HashBytes = sizeof(ulong);

    /// <summary>Most further leaves in one request.</summary>
    private const int MaxFurtherLeaves = 1024;

    private readonly EventualReplica _replica;
    private readonly ReplicaDescriptor _partner;
    private readonly IEventualTransport _transport;
    private readonly EventualOptions _options;
    private readonly Throttle _throttle;
    private readonly long _configuration;

    /// <summary>
    /// One that left the partition gives what it has, at its own epoch: what the others have deleted and forgotten
    /// since is refused, and stays deleted.
    /// </summary>
    private readonly bool _isMember;

    /// <summary>
    /// Whether to ask for many leaves at once. Between regions, three round trips for each differing leaf would take
    /// minutes.
    /// </summary>
    private readonly bool _joinsLeaves;

    private readonly CancellationToken _cancellationToken;
    private ExchangeReport _report = ExchangeReport.None;
    private bool _onlyFetches;

    public Exchange(
        EventualReplica replica,
        ReplicaDescriptor partner,
        IEventualTransport transport,
        EventualOptions options,
        TimeProvider time,
        PartitionConfiguration configuration,
        CancellationToken cancellationToken
    )
    {
        _replica = replica;
        _partner = partner;
        _transport = transport;
        _options = options;
        _throttle = new(options.BytesPerSecond, time);
        _configuration = configuration.Version;
        _isMember = configuration.Contains(replica.Id);
        _joinsLeaves = configuration.Regions is not null;
        _cancellationToken = cancellationToken;
    }

    /// <summary>
    /// Whether the exchange goes on if the partner does not take states. It then only fetches, so a complete exchange
    /// says nothing about what the partner has.
    /// </summary>
    public bool MayOnlyFetch { get; init; }

    /// <summary>Carries it out. An answer that does not come, or a refusal, ends it.</summary>
    /// <exception cref="OperationCanceledException">The caller gave up.</exception>
    public async Task<ExchangeReport> RunAsync()
    {
        try
        {
            var request = new ExchangeRequest(_partner.Id, _configuration, _replica.Standing.Epoch);
            var theirs = Answered(await _transport.OpenExchangeAsync(_replica.Partition, _partner, request), answer =>
                answer.Outcome
            );
            var ours = Answered(
                await _replica.OpenExchangeAsync(
                    new(_replica.Id, _configuration, _isMember || EventualFaults.LeaveInNewEpoch ? theirs.Epoch : 0)
                ),
                answer => answer.Outcome
            );
            if (theirs.Root != ours.Root)
            {
                var leaves = await FindLeavesAsync();
                for (var done = 0; done < leaves.Count; done++)
                    done += await CompareLeavesAsync(
                        leaves[done],
                        _joinsLeaves ? [.. leaves.Skip(done + 1).Take(MaxFurtherLeaves)] : null
                    );
            }

            return _report;
        }
        catch (StoppedException stopped)
        {
            return _report with { IsComplete = false, Problem = stopped.Message };
        }
    }

    private async Task<List<int>> FindLeavesAsync()
    {
        List<int> differing = [0];
        for (var level = 0; level < MerkleTree.Levels - 1; level++)
        {
            List<int> next = [];
            foreach (var nodes in differing.Chunk(_options.MaxTreeNodes))
            {
                var request = new TreeRequest(_partner.Id, _configuration, level, nodes);
                var theirs = Answered(await _transport.GetTreeAsync(_replica.Partition, _partner, request), answer =>
                    answer.Outcome
                ).Hashes;
                var ours = Answered(_replica.GetTree(request with { Replica = _replica.Id }), answer =>
                    answer.Outcome
                ).Hashes;
                if (theirs.Length != ours.Length)
                    throw new StoppedException("the partner's tree has another shape");
                next.AddRange(
                    Enumerable
                        .Range(0, ours.Length)
                        .Where(index => theirs[index] != ours[index])
                        .Select(index => (nodes[index / MerkleTree.Fan] * MerkleTree.Fan) + (index % MerkleTree.Fan))
                );
                await CountTreeAsync(HashBytes * (long)theirs.Length);
            }

            differing = next;
        }

        return differing;
    }

    /// <summary>Compares a leaf, and those further ones that fit into its last page.</summary>
    /// <returns>How many of the further leaves were compared.</returns>
    private async Task<int> CompareLeavesAsync(int leaf, int[]? further)
    {
        ReadOnlyMemory<byte>? after = null;
        while (true)
        {
            var request = new LeafRequest(_partner.Id, _configuration, leaf, after, _options.MaxLeafBytes)
            {
                Further = further,
            };
            var theirs = Answered(await _transport.GetLeafAsync(_replica.Partition, _partner, request), answer =>
                answer.Outcome
            );
            var last = theirs.IsLast || theirs.Keys.Length == 0;
            await CountTreeAsync(theirs.Keys.Sum(entry => (long)entry.Key.Length + HashBytes));
            // A bare null would become the empty key.
            ReadOnlyMemory<byte>? end = last ? default(ReadOnlyMemory<byte>?) : theirs.Keys[^1].Key;
            var ours = await _replica.FetchAsync(() =>
                OwnKeys(leaf, after, end)
                    .Concat(
                        (further ?? []).Take(theirs.Further).SelectMany(whole => OwnKeys(whole, after: null, end: null))
                    )
                    .ToDictionary(entry => entry.Key, entry => entry.Hash, KeyComparer.Instance)
            );
            await ReconcileAsync(theirs.Keys, ours);
            if (last)
                return theirs.Further;
            after = end;
        }
    }

    /// <summary>The own keys of a leaf in the interval of the partner's page.</summary>
    private IEnumerable<LeafEntry> OwnKeys(int leaf, ReadOnlyMemory<byte>? after, ReadOnlyMemory<byte>? end)
    {
        var own = Answered(_replica.GetLeaf(new(_replica.Id, _configuration, leaf, after, int.MaxValue)), answer =>
            answer.Outcome
        ).Keys;
        return own.Where(entry => end is not { } bound || entry.Key.Span.SequenceCompareTo(bound.Span) <= 0);
    }

    private async Task ReconcileAsync(LeafEntry[] theirs, Dictionary<ReadOnlyMemory<byte>, ulong> ours)
    {
        List<ReadOnlyMemory<byte>> fetch =
        [
            .. theirs
                .Where(entry => !ours.TryGetValue(entry.Key, out var hash) || hash != entry.Hash)
                .Select(entry => entry.Key),
        ];
        var known = theirs.Select(entry => entry.Key).ToHashSet(KeyComparer.Instance);
        List<ReadOnlyMemory<byte>> send = [.. ours.Keys.Where(key => !known.Contains(key))];
        _report = _report with { Differing = _report.Differing + fetch.Count + send.Count };
        send.AddRange(await FetchAsync(fetch));
        if (!_onlyFetches && !EventualFaults.RepairOneWay)
            await SendAsync(send);
    }

    /// <returns>The keys of which the partner lacks something.</returns>
    private async Task<List<ReadOnlyMemory<byte>>> FetchAsync(List<ReadOnlyMemory<byte>> keys)
    {
        List<ReadOnlyMemory<byte>> behind = [];
        for (var done = 0; done < keys.Count; )
        {
            var answer = Answered(
                await _transport.GetStatesAsync(
                    _replica.Partition,
                    _partner,
                    new(_partner.Id, _configuration, [.. keys[done..]], _options.MaxBatchBytes)
                ),
                answer => answer.Outcome
            );
            if (answer.Items.Length == 0)
                throw new StoppedException("the partner sent nothing");
            done += answer.Items.Length;
            KeyState[] there = [.. answer.Items.Where(item => !item.State.IsEmpty)];
            Taken(await _replica.MergeAsync(new(_replica.Id, _configuration, answer.Epoch, there)));
            behind.AddRange(
                await _replica.FetchAsync(() =>
                    answer.Items.Where(item => IsBehind(item)).Select(item => item.Key).ToList()
                )
            );
            await CountStatesAsync(there, fetched: there.Length, sent: 0);
        }

        return behind;
    }

    private bool IsBehind(KeyState theirs)
    {
        var ours = Answered(_replica.Read(new(_replica.Id, _configuration, theirs.Key)), answer =>
            answer.Outcome
        ).State;
        return !ours.IsEmpty
            && (theirs.State.IsEmpty || !DottedSetCodec.Decode(theirs.State).Covers(DottedSetCodec.Decode(ours)));
    }

    private async Task SendAsync(List<ReadOnlyMemory<byte>> keys)
    {
        for (var done = 0; done < keys.Count; )
        {
            var own = Answered(
                await _replica.FetchAsync(() =>
                    _replica.GetStates(new(_replica.Id, _configuration, [.. keys[done..]], _options.MaxBatchBytes))
                ),
                answer => answer.Outcome
            );
            done += own.Items.Length;
            KeyState[] there = [.. own.Items.Where(item => !item.State.IsEmpty)];
            if (there.Length == 0)
                continue;
            var taken = await _transport.MergeAsync(
                _replica.Partition,
                _partner,
                new(_partner.Id, _configuration, own.Epoch, there)
            );
            _onlyFetches = MayOnlyFetch && taken is not { Outcome: EventualOutcome.Done };
            if (_onlyFetches)
                return;
            var refused = !_isMember && taken is { Outcome: EventualOutcome.OldEpoch } ? there.Length : 0;
            if (refused == 0)
                Taken(taken);
            _report = _report with { Refused = _report.Refused + refused };
            await CountStatesAsync(there, fetched: 0, sent: there.Length - refused);
        }
    }

    private async Task CountTreeAsync(long bytes)
    {
        _report = _report with { TreeBytes = _report.TreeBytes + bytes };
        await _throttle.PassAsync(bytes, _cancellationToken);
    }

    private async Task CountStatesAsync(KeyState[] states, int fetched, int sent)
    {
        var bytes = states.Sum(state => (long)state.Key.Length + state.State.Length);
        _report = _report with
        {
            Fetched = _report.Fetched + fetched,
            Sent = _report.Sent + sent,
            StateBytes = _report.StateBytes + bytes,
        };
        await _throttle.PassAsync(bytes, _cancellationToken);
    }

    private T Answered<T>(T? answer, Func<T, EventualOutcome> outcome)
        where T : class
    {
        _cancellationToken.ThrowIfCancellationRequested();
        if (answer is null)
            throw new StoppedException("no answer came");
        return outcome(answer) == EventualOutcome.Done
            ? answer
            : throw new StoppedException($"refused: {outcome(answer)}");
    }

    private void Taken(MergeAnswer? answer) => Answered(answer, taken => taken.Outcome);

    /// <summary>The exchange cannot go on now.</summary>
    private sealed class StoppedException(string reason) : Exception(reason);
}
