using System.Numerics;
using GrainDb.Engine.Records;

namespace GrainDb.Engine.State;

/// <summary>
/// A queue of idempotency records that end in about the order of their arrival, with their large answers. Guarantees
/// differ, so each power of two seconds has a bucket, and no record waits long behind one that lives longer. The owner
/// synchronizes.
/// </summary>
/// <param name="number">The bucket's number. Checkpoints have it.</param>
internal sealed class ExpiryBucket(byte number)
{
    /// <summary>The bucket of the records that have no guarantee, or no longer.</summary>
    public const byte Spare = 0;

    /// <summary>The same for brief records. They are many, and must not push the others out.</summary>
    public const byte SpareBrief = Buckets - 1;

    /// <summary>The number of buckets.</summary>
    public const int Buckets = 2 + (2 * BucketsOfAKind);

    private const int BucketsOfAKind = 17;
    private const int AnswerOverhead = 40;

    private readonly ChunkQueue<StoredResult> _results = new();
    private readonly ChunkQueue<(long Position, byte[] Bytes)> _answers = new();

    public byte Number => number;

    /// <summary>Whether its records have a lifetime that their clients chose.</summary>
    public bool IsBrief => number > BucketsOfAKind;

    public bool IsSpare => number is Spare or SpareBrief;

    /// <summary>The position of the oldest record. Positions are never used again.</summary>
    public long First { get; private set; }

    public int Count => _results.Count;

    /// <summary>The memory of its records, without large answers.</summary>
    public long Bytes { get; private set; }

    /// <summary>The memory of its large answers.</summary>
    public long AnswerBytes { get; private set; }

    public ref readonly StoredResult this[long position] => ref _results[(int)(position - First)];

    /// <summary>The oldest record. There must be one.</summary>
    public ref readonly StoredResult Oldest => ref _results[0];

    /// <summary>The oldest record that still has its large answer. There must be one.</summary>
    public ref readonly StoredResult OldestAnswered => ref this[_answers[0].Position];

    public static byte NumberOf(IdempotencyTerms terms)
    {
        var length = Math.Min(BitOperations.Log2((uint)terms.Guarantee.TotalSeconds), BucketsOfAKind - 1);
        return (byte)(1 + length + (terms.IsBrief ? BucketsOfAKind : 0));
    }

    public static byte SpareFor(bool isBrief) => isBrief ? SpareBrief : Spare;

    /// <summary>Adds a record, and returns its position.</summary>
    public long Add(in StoredResult result, byte[]? largeAnswer)
    {
        var position = First + Count;
        _results.Enqueue(result);
        Bytes += result.Bytes;
        if (largeAnswer is not null)
        {
            _answers.Enqueue((position, largeAnswer));
            AnswerBytes += AnswerOverhead + largeAnswer.Length;
        }

        return position;
    }

    /// <summary>Removes the oldest record, and returns it.</summary>
    public KeptResult Take()
    {
        var result = Oldest;
        var answer = _answers.TryPeek(out var oldest) && oldest.Position == First ? TakeAnswer() : null;
        _results.Dequeue();
        First++;
        Bytes -= result.Bytes;
        return new(number, result, answer);
    }

    /// <summary>Removes the oldest large answer, and returns it.</summary>
    public byte[] TakeAnswer()
    {
        var answer = _answers[0].Bytes;
        _answers.Dequeue();
        AnswerBytes -= AnswerOverhead + answer.Length;
        return answer;
    }

    /// <summary>Returns the large answer of a record; null if it was dropped.</summary>
    public byte[]? FindAnswer(long position)
    {
        for (var (low, high) = (0, _answers.Count - 1); low <= high; )
        {
            var middle = (low + high) / 2;
            var (found, bytes) = _answers[middle];
            if (found == position)
                return bytes;
            (low, high) = found < position ? (middle + 1, high) : (low, middle - 1);
        }

        return null;
    }

    /// <summary>Captures the present records, oldest first. The capture is thread-safe.</summary>
    public IEnumerable<KeptResult> Capture()
    {
        var (results, answers, first) = (_results.Take(), _answers.Take(), First);
        return Join();

        IEnumerable<KeptResult> Join()
        {
            using var answer = answers.GetEnumerator();
            var hasAnswer = answer.MoveNext();
            foreach (var (index, result) in results.Index())
            {
                var isOwn = hasAnswer && answer.Current.Position == first + index;
                yield return new(number, result, isOwn ? answer.Current.Bytes : null);
                if (isOwn)
                    hasAnswer = answer.MoveNext();
            }
        }
    }
}
