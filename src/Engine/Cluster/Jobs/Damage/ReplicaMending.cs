using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Jobs.Damage;

/// <summary>
/// Replaces the damaged files of a loaded strong replica, and erases what was given up. A gap is filled if it was given
/// up, if it has only garbage, or from a peer that can read it. See docs/protocols/runs.md, "Damage".
/// <para>
/// Invariant: a gap leaves the layers in one step with all versions that it may have hidden, or with its own versions.
/// The change is only in memory until the next checkpoint, so a crash leaves the damage as it was.
/// </para>
/// One call of <see cref="MendAsync"/> at a time for a replica.
/// </summary>
internal sealed class ReplicaMending(RangeReplica replica, IReadOnlyList<GapPeer> peers, TimeProvider time)
{
    private const string Overtaken = "a merge, a GC threshold or a give-up has come first";

    /// <summary>
    /// Reads the files that count as sound, and so marks those that are not. What has damaged one file has often
    /// damaged others, and the replica must not count as mended while they wait for the weekly scrub.
    /// </summary>
    public async Task CheckOtherFilesAsync(CancellationToken cancellationToken)
    {
        using var moment = Begin();
        foreach (var file in FilesOf(moment).Where(file => !file.IsDamaged))
        {
            cancellationToken.ThrowIfCancellationRequested();
            await RunAsync(file.FindGaps);
        }
    }

    /// <summary>Does all that is possible now.</summary>
    /// <returns>Why something is left; null if nothing is.</returns>
    public async Task<string?> MendAsync(CancellationToken cancellationToken)
    {
        var left = replica.MendingBasis.GivenUp is [_, ..] givenUp
            ? await EraseAsync(givenUp, cancellationToken)
            : null;
        if (left is not null)
            return left; // no gap may go before the versions that were given up
        List<long> damaged;
        using (var moment = Begin())
            damaged = [.. FilesOf(moment).Where(file => file.IsDamaged).Select(file => file.File.Id)];
        foreach (var id in damaged)
        {
            using var moment = Begin();
            var problem = await ReplaceAsync(
                moment,
                [.. FilesOf(moment).Where(file => file.File.Id == id)],
                givenUp: [],
                cancellationToken
            );
            left ??= problem;
        }

        return left;
    }

    /// <summary>Returns the gaps that nothing can fill now. Changes nothing.</summary>
    public async Task<List<LostGap>> FindLostAsync()
    {
        var lost = new List<LostGap>();
        if (!replica.HasDamagedRun)
            return lost;
        using var moment = Begin();
        foreach (var file in FilesOf(moment).Where(file => file.IsDamaged))
        {
            foreach (var gap in await RunAsync(file.FindGaps))
            {
                if (await FillAsync(moment, gap, moment.Basis.GivenUpGaps, into: []) is { } reasons)
                    lost.Add(new(gap, await RunAsync(() => GapReading.CountOlderKeys(moment.View, gap)), reasons));
            }
        }

        return lost;
    }

    private static IEnumerable<FileMending> FilesOf(Moment moment) =>
        moment.View.Layers.Runs.SelectMany(
            run => run.Files,
            (run, file) => new FileMending(moment.View.Layers.Directory, run, file)
        );

    private async Task<string?> EraseAsync(GivenUpKeys[] givenUp, CancellationToken cancellationToken)
    {
        await RunAsync(() =>
        {
            replica.Flush(); // nothing is ever removed from a table above runs
            return true;
        });
        using var moment = Begin();
        KeyGap[] gaps = [.. givenUp.SelectMany(keys => keys.Gaps)];
        var files = await RunAsync(() => FilesOf(moment).Where(file => file.MayLose(gaps)).ToList());
        return await ReplaceAsync(moment, files, givenUp, cancellationToken);
    }

    /// <summary>Replaces all of some files, or none.</summary>
    private async Task<string?> ReplaceAsync(
        Moment moment,
        List<FileMending> files,
        GivenUpKeys[] givenUp,
        CancellationToken cancellationToken
    )
    {
        KeyGap[] erased = [.. givenUp.SelectMany(keys => keys.Gaps)];
        using var writer = new RunWriter(replica.RunFiles!);
        var written = new Dictionary<long, RunFile[]>();
        foreach (var file in files)
        {
            var (gaps, fill) = (file.IsDamaged ? await RunAsync(file.FindGaps) : [], new List<MvccRow>());
            foreach (var gap in gaps)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (await FillAsync(moment, gap, erased, fill) is { } reasons)
                    return string.Join("; ", [$"it cannot read {gap.Describe()}", .. reasons]);
            }

            written[file.File.Id] = await RunAsync(() => file.Rewrite(writer, gaps, fill, erased));
        }

        var old = Array.FindAll(moment.View.Layers.Runs, run => run.Files.Any(file => written.ContainsKey(file.Id)));
        SortedRun[] mended =
        [
            .. old.SelectMany(run =>
                SortedRun.Of([.. run.Files.SelectMany(file => written.GetValueOrDefault(file.Id) ?? [file])])
            ),
        ];
        return await RunAsync(() => replica.TryMend(moment.Stack, old, mended, moment.Basis with { GivenUp = givenUp }))
            ? null
            : Overtaken;
    }

    /// <returns>Why each peer cannot fill the gap; null if it is filled.</returns>
    private async Task<string[]?> FillAsync(Moment moment, KeyGap gap, KeyGap[] erased, List<MvccRow> into)
    {
        if (Array.Exists(erased, each => each.Covers(gap)))
            return null;
        if (await RunAsync(() => GapReading.FillIfGarbage(moment.View, gap, moment.Basis.Threshold)) is { } garbage)
        {
            into.AddRange(garbage);
            return null;
        }

        var reasons = new List<string>();
        foreach (var peer in peers)
        {
            var rows = new List<MvccRow>();
            if (await CopyAsync(moment, gap, peer, rows) is not { } refusal)
            {
                into.AddRange(rows);
                return null;
            }

            reasons.Add($"node {peer.Replica.Node} cannot give them: {refusal}");
        }

        return [.. reasons];
    }

    /// <returns>Why the peer cannot fill the gap; null if it has.</returns>
    private async Task<string?> CopyAsync(Moment moment, KeyGap gap, GapPeer peer, List<MvccRow> into)
    {
        var (applied, threshold, _) = moment.Basis;
        for (var from = gap.FirstKey; from is not null; )
        {
            var request = new GapRequest(replica.Range, peer.Replica.Id, gap, from, applied, threshold);
            GapPage page;
            try
            {
                page = await peer.ReadAsync(request);
            }
            catch (Exception exception) when (!OutOfMemory.IsCause(exception))
            {
                return "it does not respond";
            }

            if (page.Refusal is { } refusal)
                return refusal;

            // The peer may have given the gap up. This replica must then know that it has to erase.
            if (!await GapPages.CatchesUpAsync(replica, page.Applied, time))
                return "it is ahead";
            into.AddRange(await RunAsync(() => GapReading.Fill(moment.View, request, page)));
            from = page.Next;
        }

        return null;
    }

    private Moment Begin()
    {
        lock (replica.Gate)
            return replica.Store.Stack is { } stack
                ? new(stack, replica.Store.OpenView(), replica.MendingBasis)
                : throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, Overtaken));
    }

    private Task<T> RunAsync<T>(Func<T> work) => replica.Options.Runs!.Fetches.RunAsync(work);

    private sealed record Moment(LayerStack Stack, StoreView View, MendingBasis Basis) : IDisposable
    {
        public void Dispose() => View.Dispose();
    }
}
