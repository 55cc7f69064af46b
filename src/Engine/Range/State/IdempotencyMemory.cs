using System.Runtime.InteropServices;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// Results by the clients' idempotency keys.
/// <para>
/// Invariant: no record is forgotten before its guarantee ends. So the room for these records is kept by refusing new
/// keys (<see cref="CheckCapacity"/>), and <see cref="Add"/> takes whatever was logged. After the guarantee a record is
/// spare, and stays until <see cref="TransactionLimits.IdempotencyRetention"/>. Spare records and large answers share
/// a quarter as much room again. Beyond it the answers of spare records go, then these records, then other answers.
/// Brief records that are spare have a sixteenth of the room for themselves.
/// </para>
/// The content depends only on the calls that change it, so replicas of one log are equal. The owner synchronizes.
/// </summary>
internal sealed class IdempotencyMemory
{
    /// <summary>A longer answer may be dropped. A shorter one, as of a few increments, never is.</summary>
    public const int MaxSmallAnswerBytes = 64;

    /// <summary>
    /// A share may use so many times the room that is still free. So one alone gets 8/9 of the room, and the rest is
    /// there for those that use little.
    /// </summary>
    private const int ShareOfFree = 8;

    private readonly ExpiryBucket?[] _buckets = new ExpiryBucket?[ExpiryBucket.Buckets];
    private readonly Dictionary<UInt128, Place> _index = [];

    // The guaranteed bytes of each scope. Its brief keys are a share of their own, so that a client that fills the room
    // for ten minutes does not stop those that need it for seconds.
    private readonly Dictionary<(uint Scope, bool IsBrief), long> _shares = [];
    private long _guaranteedBytes;

    /// <summary>The room for guaranteed records, as the last one named it.</summary>
    public long RoomBytes { get; set; }

    public int Count => _index.Count;

    /// <summary>The memory of all records and answers.</summary>
    public long Bytes => _guaranteedBytes + DroppableBytes + SpareBriefBytes;

    /// <summary>Whether the guaranteed records take all of their room.</summary>
    public bool IsFull => _guaranteedBytes >= RoomBytes;

    public IdempotencyFigures Figures
    {
        get
        {
            var figures = new IdempotencyFigures(Bytes, Timestamp.Zero);
            foreach (var bucket in _buckets)
            {
                if (bucket is { Count: > 0 })
                    figures = figures.Plus(new(0, bucket.Oldest.Version));
            }

            return figures;
        }
    }

    private long SpareBriefBytes =>
        _buckets[ExpiryBucket.SpareBrief] is { } bucket ? bucket.Bytes + bucket.AnswerBytes : 0;

    /// <summary>The spare records and large answers that share a quarter of the room.</summary>
    private long DroppableBytes
    {
        get
        {
            var bytes = _buckets[ExpiryBucket.Spare]?.Bytes ?? 0;
            foreach (var bucket in _buckets.AsSpan(0, ExpiryBucket.SpareBrief))
                bytes += bucket?.AnswerBytes ?? 0;
            return bytes;
        }
    }

    public FoundResult? Find(string key)
    {
        if (_index.Count == 0 || !_index.TryGetValue(StoredResult.HashOf(key), out var place))
            return null;
        var bucket = _buckets[place.Bucket]!;
        var result = bucket[place.Position];
        var large = result.HasLargeAnswer ? bucket.FindAnswer(place.Position) : null;
        var record = new IdempotencyRecord(result.Version, result.Existed, large is null ? result.Answer : large)
        {
            IsAnswerDropped = result.HasLargeAnswer && large is null,
        };
        if (record.IsAnswerDropped && IdempotencyFaults.ForgetWithAnswer)
            return null;
        var guarantee = result.Until.ToTime() - result.Version.ToTime();
        return new(result.RequestHash, record)
        {
            Terms = bucket.IsSpare ? null : new IdempotencyTerms(guarantee, bucket.IsBrief, result.Scope, RoomBytes),
        };
    }

    /// <summary>Returns the refusal of a new key; null if there is room for it.</summary>
    public Failure? CheckCapacity(IdempotencyTerms terms)
    {
        var used = _shares.GetValueOrDefault((terms.Scope, terms.IsBrief));
        if (used < ShareOfFree * (terms.RoomBytes - _guaranteedBytes) || IdempotencyFaults.ForgetOldest)
            return null;
        RangeInstruments.RefusedKeys.Add(1);
        var detail =
            $"there is no space for another idempotency key: those of the last {terms.Guarantee.TotalSeconds:0.###} s "
            + $"from clients with these scopes take {used} of the range's {terms.RoomBytes} bytes; "
            + "send fewer, give them a shorter lifetime, or raise IdempotencyMegabytes";
        return Failure.NotApplied(ErrorCode.Overloaded, detail) with { RetryAfter = TimeSpan.FromSeconds(1) };
    }

    /// <summary>Stores the result of a request, unless the key has one that is as new.</summary>
    /// <param name="stamp">The request. Its answer is copied.</param>
    /// <param name="terms">How it is remembered.</param>
    /// <param name="effect">What it did.</param>
    /// <param name="now">The timestamp of the record that stores it. The guarantee begins here.</param>
    public void Add(IdempotencyStamp stamp, IdempotencyTerms terms, Effect effect, Timestamp now)
    {
        var isLarge = stamp.Answer.Length > MaxSmallAnswerBytes && !effect.NeedsAnswer;
        var result = new StoredResult(effect.RoutingKey.Span, isLarge ? [] : stamp.Answer.Span)
        {
            Key = StoredResult.HashOf(stamp.Key),
            RequestHash = stamp.RequestHash,
            Version = effect.Version,
            Until = now.Add(terms.Guarantee),
            Scope = terms.Scope,
            Existed = effect.Existed,
            HasLargeAnswer = isLarge,
        };
        RoomBytes = terms.RoomBytes;
        var bucket = effect.IsSpare ? ExpiryBucket.SpareFor(terms.IsBrief) : ExpiryBucket.NumberOf(terms);
        Restore(new(bucket, result, isLarge ? stamp.Answer.ToArray() : null));
        while (IdempotencyFaults.ForgetOldest && _guaranteedBytes > RoomBytes && _buckets[bucket]?.Count > 0)
            Take(_buckets[bucket]!);
        MakeRoom(now);
    }

    /// <summary>Adds a record of a capture. They must come in its order.</summary>
    public void Restore(in KeptResult kept)
    {
        ref var place = ref CollectionsMarshal.GetValueRefOrAddDefault(_index, kept.Result.Key, out var isKnown);
        if (isKnown && _buckets[place.Bucket]![place.Position].Version >= kept.Result.Version)
            return;
        var bucket = _buckets[kept.Bucket] ??= new(kept.Bucket);
        place = Place.Of(kept.Bucket, bucket.Add(kept.Result, kept.LargeAnswer));
        Charge(bucket, kept.Result.Scope, kept.Result.Bytes);
    }

    /// <summary>Whether <see cref="Expire"/> would change anything.</summary>
    public bool IsDue(Timestamp now) => Array.Exists(_buckets, bucket => bucket is not null && IsDue(bucket, now));

    /// <summary>Ends the guarantees, and removes the records, whose time is over at a timestamp.</summary>
    public void Expire(Timestamp now)
    {
        var isChanged = false;

        // The spare buckets come last, because the others add to them.
        for (var number = ExpiryBucket.SpareBrief - 1; number >= 0; number--)
            isChanged |= ExpireBucket(_buckets[number], now);
        isChanged |= ExpireBucket(_buckets[ExpiryBucket.SpareBrief], now);
        if (!isChanged)
            return;
        MakeRoom(now);
        TrimIndex();
    }

    /// <summary>Whether <see cref="DropSpare"/> would change anything.</summary>
    public bool HasSpare(Timestamp now) => Array.Exists(_buckets, bucket => IsDroppable(bucket, now));

    /// <summary>Removes the records whose guarantee is over, for a node that is short of memory.</summary>
    public void DropSpare(Timestamp now)
    {
        foreach (var bucket in _buckets)
        {
            while (IsDroppable(bucket, now))
                Take(bucket!);
        }

        TrimIndex();
    }

    /// <summary>
    /// Removes the records whose routing key is at or above a key. The range's gate is held meanwhile, so it is one
    /// pass, and the index keeps its arrays.
    /// </summary>
    public void RemoveFrom(ReadOnlySpan<byte> start)
    {
        var buckets = _buckets.OfType<ExpiryBucket>().ToList();
        Array.Clear(_buckets);
        _index.Clear();
        _shares.Clear();
        _guaranteedBytes = 0;
        foreach (var bucket in buckets)
        {
            while (bucket.Count > 0)
            {
                var kept = bucket.Take();
                if (kept.Result.RoutingKey.Span.SequenceCompareTo(start) < 0)
                    Restore(kept);
            }
        }

        TrimIndex();
    }

    public IdempotencyCapture Capture()
    {
        var buckets = _buckets.OfType<ExpiryBucket>().Select(bucket => bucket.Capture()).ToList();
        return new(RoomBytes, buckets.SelectMany(bucket => bucket));
    }

    private static bool IsDue(ExpiryBucket bucket, Timestamp now) =>
        bucket.Count > 0
        && now
            > (
                bucket.IsSpare ? bucket.Oldest.Version.Add(TransactionLimits.IdempotencyRetention) : bucket.Oldest.Until
            );

    private static bool IsDroppable(ExpiryBucket? bucket, Timestamp now) =>
        bucket is { IsSpare: true, Count: > 0 } && bucket.Oldest.Until < now;

    /// <summary>Returns whether it changed the bucket.</summary>
    private bool ExpireBucket(ExpiryBucket? bucket, Timestamp now)
    {
        var isChanged = false;
        while (bucket is not null && IsDue(bucket, now))
        {
            isChanged = true;
            if (Take(bucket) is { } ended && !bucket.IsSpare)
                Restore(ended with { Bucket = ExpiryBucket.SpareFor(bucket.IsBrief) });
        }

        return isChanged;
    }

    private void MakeRoom(Timestamp now)
    {
        while (SpareBriefBytes > RoomBytes / 16)
            Forget(_buckets[ExpiryBucket.SpareBrief]!, now);
        while (DroppableBytes > RoomBytes / 4)
        {
            var spare = _buckets[ExpiryBucket.Spare];
            if (spare?.AnswerBytes > 0)
            {
                spare.TakeAnswer();
            }
            else if (spare?.Count > 0)
            {
                Forget(spare, now);
            }
            else
            {
                _buckets
                    .Where(bucket => bucket is { IsSpare: false, AnswerBytes: > 0 })
                    .MinBy(bucket => bucket!.OldestAnswered.Version)!
                    .TakeAnswer();
                RangeInstruments.DroppedAnswers.Add(1);
            }
        }
    }

    private void Forget(ExpiryBucket spare, Timestamp now)
    {
        if (Take(spare) is { } forgotten && forgotten.Result.Until > now)
            RangeInstruments.ForgottenKeys.Add(1);
    }

    private void TrimIndex()
    {
        if (_index.Capacity > 1024 && _index.Count < _index.Capacity / 4)
            _index.TrimExcess(2 * _index.Count);
    }

    /// <summary>Removes the oldest record of a bucket. Returns null if a newer one had replaced it.</summary>
    private KeptResult? Take(ExpiryBucket bucket)
    {
        var place = Place.Of(bucket.Number, bucket.First);
        var kept = bucket.Take();
        Charge(bucket, kept.Result.Scope, -kept.Result.Bytes);
        if (!_index.Remove(kept.Result.Key, out var indexed))
            return null;
        if (indexed == place)
            return kept;
        _index.Add(kept.Result.Key, indexed);
        return null;
    }

    private void Charge(ExpiryBucket bucket, uint scope, long bytes)
    {
        if (bucket.IsSpare)
            return;
        _guaranteedBytes += bytes;
        if ((CollectionsMarshal.GetValueRefOrAddDefault(_shares, (scope, bucket.IsBrief), out _) += bytes) == 0)
            _shares.Remove((scope, bucket.IsBrief));
    }

    /// <summary>What a request did.</summary>
    /// <param name="Version">The commit timestamp.</param>
    /// <param name="Existed">Whether the first key had a live version before.</param>
    /// <param name="RoutingKey">The lowest key that it wrote. A repetition goes to the range of this key.</param>
    internal readonly record struct Effect(Timestamp Version, bool Existed, ReadOnlyMemory<byte> RoutingKey)
    {
        /// <summary>Whether the answer must stay with the record, however long it is.</summary>
        public bool NeedsAnswer { get; init; }

        /// <summary>Whether the record gets no guarantee, and so takes none of that room.</summary>
        public bool IsSpare { get; init; }
    }

    /// <summary>A bucket and a position in it, in eight bytes.</summary>
    private readonly record struct Place(long Value)
    {
        public byte Bucket => unchecked((byte)Value);

        public long Position => Value >> 8;

        public static Place Of(byte bucket, long position) => new((position << 8) | bucket);
    }
}
