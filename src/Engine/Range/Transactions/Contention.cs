using System.Runtime.InteropServices;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>What one node knows about busy keys, by their hashes. All of it is only a hint. Thread-safe.</summary>
internal sealed class Contention
{
    /// <summary>A table with so many entries begins anew.</summary>
    private const int MaxEntries = 4096;

    /// <summary>A range's average of rivals follows about so many transactions.</summary>
    private const int AveragedOver = 64;

    private static readonly TimeSpan BusyFor = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, int> _claims = [];
    private readonly Dictionary<ulong, int> _writers = [];
    private readonly Dictionary<ulong, long> _busyAt = [];
    private readonly Dictionary<RangeId, long> _failedAt = [];
    private readonly Dictionary<RangeId, double> _rivals = [];

    /// <summary>A range replaces the usual anchor if it has twice its rivals, and so many more.</summary>
    public double AnchorMargin { get; init; } = 0.25;

    public bool HasClaims
    {
        get
        {
            lock (_gate)
                return _claims.Count > 0;
        }
    }

    /// <summary>Whether a transaction of this node has a claim on a key, or waits for one.</summary>
    public bool IsClaimed(ulong key)
    {
        lock (_gate)
            return _claims.ContainsKey(key);
    }

    public void CountClaim(ClaimedKey[] keys, int by)
    {
        lock (_gate)
        {
            foreach (var key in keys)
                Add(_claims, key.Hash, by);
        }
    }

    /// <summary>Whether a one-request transaction has lately had a conflict or a wait with a key.</summary>
    public bool IsBusy(ulong key, TimeProvider time)
    {
        lock (_gate)
            return _busyAt.TryGetValue(key, out var at) && time.GetElapsedTime(at) < BusyFor;
    }

    public void MarkBusy(ulong key, TimeProvider time)
    {
        lock (_gate)
            EntryOf(_busyAt, key) = time.GetTimestamp();
    }

    /// <summary>Whether a range has lately failed as a queue or as a busy anchor. Both are optional.</summary>
    public bool IsAvoided(RangeId range, TimeProvider time)
    {
        lock (_gate)
            return _failedAt.TryGetValue(range, out var at) && time.GetElapsedTime(at) < AvoidFor;
    }

    public void Avoid(RangeId range, TimeProvider time)
    {
        lock (_gate)
            EntryOf(_failedAt, range) = time.GetTimestamp();
    }

    /// <summary>Counts the writes of a one-request transaction until <see cref="Leave"/>.</summary>
    /// <param name="writes">Its writes. Those of one range follow each other.</param>
    /// <param name="usual">Its usual anchor.</param>
    /// <returns>The range in which most others write the same key, if that is clear; otherwise the usual one.</returns>
    public RangeId Enter(ReadOnlySpan<Write> writes, RangeId usual)
    {
        lock (_gate)
        {
            var (busiest, most, rivals) = (usual, (2 * _rivals.GetValueOrDefault(usual)) + AnchorMargin, 0);
            for (var i = 0; i < writes.Length; i++)
            {
                var range = writes[i].Range;
                rivals = Math.Max(rivals, Add(_writers, writes[i].Hash, 1) - 1);
                if (i + 1 < writes.Length && writes[i + 1].Range == range)
                    continue;
                ref var average = ref EntryOf(_rivals, range);
                average += (rivals - average) / AveragedOver;
                if (range != usual && average > most)
                    (busiest, most) = (range, average);
                rivals = 0;
            }

            return busiest;
        }
    }

    public void Leave(ReadOnlySpan<Write> writes)
    {
        lock (_gate)
        {
            foreach (var write in writes)
                Add(_writers, write.Hash, -1);
        }
    }

    private static ref TValue EntryOf<TKey, TValue>(Dictionary<TKey, TValue> table, TKey key)
        where TKey : notnull
        where TValue : struct
    {
        if (table.Count >= MaxEntries)
            table.Clear();
        return ref CollectionsMarshal.GetValueRefOrAddDefault(table, key, out _);
    }

    private static int Add(Dictionary<ulong, int> counts, ulong key, int by)
    {
        var count = CollectionsMarshal.GetValueRefOrAddDefault(counts, key, out _) += by;
        if (count == 0)
            counts.Remove(key);
        return count;
    }

    internal readonly record struct Write(RangeId Range, ConflictKey Name, ulong Hash);
}
