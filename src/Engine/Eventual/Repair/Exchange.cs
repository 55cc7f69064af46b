using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Compares the own replica with another one: first the roots, then level by level the nodes under those that differ,
/// then the keys of leaves that differ, then the states of keys that differ, in both directions. Equal parts are never
/// sent, unless the own replica is almost empty. It then copies all states of the other one first.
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

    /// <summary>
    /// How much faster than other states those of a copy may travel. A node's four copies then reach the default rate
    /// of a strong range's snapshot.
    /// </summary>
    private const int CopySpeedup = 2;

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
        _cancellationToken = cancellationToken;
    }

    /// <summary>
    /// Whether the exchange goes on if the partner does not take states. It then only fetches, so a complete exchange
    /// says nothing about what the partner has.
    /// </summary>
    public bool MayOnlyFetch { get; init; }

    /// <summary>
    /// Whether the exchange ends as incomplete if only the partner needs a repair. That partner compares itself with
    /// all others, and would get each state several times if they sent it too.
    /// </summary>
    public bool WaitsForRepair { get; init; }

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
            if (theirs.Root == ours.Root)
                return _report;
            if (WaitsForRepair && theirs.NeedsRepair && !ours.NeedsRepair)
                throw new StoppedException("the partner is being repaired");
            var leaves = await FindLeavesAsync();

            // Most of those leaves are empty here then, so this replica lacks more keys than it has.
            if (2 * _replica.GetFigures().Keys < leaves.Count)
            {
                await CopyAsync(theirs.Epoch);
                leaves = await FindLeavesAsync();
            }

            for (var done = 0; done < leaves.Count; done++)
                done += await CompareLeavesAsync(leaves[done], [.. leaves.Skip(done + 1).Take(MaxFurtherLeaves)]);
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

    /// <summary>
    /// Merges the partner's states in the order in which it stores them, which costs it no lookup for each key. The
    /// next page travels while one is merged. The copy proves nothing: the comparison after it finds what is left.
    /// </summary>
    /// <param name="epoch">The partner's epoch before the copy. No page is older.</param>
    private async Task CopyAsync(long epoch)
    {
        var page = await ReadPageAsync(after: default);
        while (page.Items.Length > 0)
        {
            var next = page.IsLast ? null : ReadPageAsync(page.Items[^1].Key);
            Taken(await _replica.MergeAsync(new(_replica.Id, _configuration, epoch, page.Items)));
            _report = _report with { Differing = _report.Differing + page.Items.Length };
            await CountStatesAsync(page.Items, fetched: page.Items.Length, sent: 0, CopySpeedup);
            if (next is null)
                return;
            page = await next;
        }

        async Task<StatesPage> ReadPageAsync(ReadOnlyMemory<byte> after) =>
            await _transport.ExportAsync(_replica.Partition, _partner, new(_partner.Id, _configuration, after))
            ?? StatesPage.Refused;
    }

    /// <summary>
    /// Compares a leaf, and those further ones that fit into its last page. Each replica lists one page at a time, and
    /// the keys are compared up to the end of the page that ends first.
    /// </summary>
    /// <param name="leaf">The leaf.</param>
    /// <param name="further">Higher leaves, ascending.</param>
    /// <returns>How many of the further leaves were compared.</returns>
    private async Task<int> CompareLeavesAsync(int leaf, int[] further)
    {
        var request = new LeafRequest(_partner.Id, _configuration, leaf, After: null, _options.MaxLeafBytes)
        {
            Further = further,
        };
        while (true)
        {
            var theirs = Answered(await _transport.GetLeafAsync(_replica.Partition, _partner, request), answer =>
                answer.Outcome
            );
            await CountTreeAsync(theirs.Keys.Sum(entry => (long)entry.Key.Length + HashBytes));
            var own = request with { Replica = _replica.Id, Further = further[..theirs.Further] };
            var ours = Answered(await _replica.FetchAsync(() => _replica.GetLeaf(own)), answer => answer.Outcome);
            if (theirs.IsLast && ours.IsLast)
            {
                var lastLeaf = ours.Further == 0 ? leaf : further[ours.Further - 1];
                await ReconcileAsync(theirs, ours, key => StateTable.LeafOf(key) <= lastLeaf);
                return ours.Further;
            }

            var end = new[] { theirs, ours }
                .Where(page => !page.IsLast)
                .Select(page => page.Keys[^1].Key)
                .Min(EventualStore.Order);
            await ReconcileAsync(theirs, ours, key => EventualStore.Order.Compare(key, end) <= 0);
            request = request with { After = end };
        }
    }

    /// <param name="theirs">The partner's page.</param>
    /// <param name="ours">The own page.</param>
    /// <param name="isInBoth">Whether both pages reach as far as a key.</param>
    private async Task ReconcileAsync(LeafAnswer theirs, LeafAnswer ours, Func<ReadOnlyMemory<byte>, bool> isInBoth)
    {
        var onlyHere = ours
            .Keys.TakeWhile(entry => isInBoth(entry.Key))
            .ToDictionary(entry => entry.Key, entry => entry.Hash, KeyComparer.Instance);
        List<ReadOnlyMemory<byte>> fetch = [];
        foreach (var entry in theirs.Keys.TakeWhile(entry => isInBoth(entry.Key)))
        {
            if (!onlyHere.Remove(entry.Key, out var hash) || hash != entry.Hash)
                fetch.Add(entry.Key);
        }

        List<ReadOnlyMemory<byte>> send = [.. onlyHere.Keys];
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
            && !ours.Span.SequenceEqual(theirs.State.Span) // the usual case, which needs no decoding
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

    private async Task CountStatesAsync(KeyState[] states, int fetched, int sent, int speedup = 1)
    {
        var bytes = states.Sum(state => (long)state.Key.Length + state.State.Length);
        _report = _report with
        {
            Fetched = _report.Fetched + fetched,
            Sent = _report.Sent + sent,
            StateBytes = _report.StateBytes + bytes,
        };
        await _throttle.PassAsync(bytes / speedup, _cancellationToken);
    }

    private T Answered<T>(T? answer, Func<T, EventualOutcome> outcome)
        where T : class
    {
        _cancellationToken.ThrowIfCancellationRequested();
        if (answer is null)
            throw new StoppedException("no response came");
        return outcome(answer) == EventualOutcome.Done
            ? answer
            : throw new StoppedException($"refused: {outcome(answer)}");
    }

    private void Taken(MergeAnswer? answer) => Answered(answer, taken => taken.Outcome);

    /// <summary>The exchange cannot go on now.</summary>
    private sealed class StoppedException(string reason) : Exception(reason);
}
