using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The results of an eventual replica's writes with an idempotency key. Each replica has its own log, so it follows its
/// own bounds and its own clock. A repetition sends its write to the other replicas again, so the dot and the context
/// are never dropped. They are the record's answer:
/// <code>
/// 16 bytes actor · varint counter · bytes context · the stamp's answer
/// </code>
/// The owner synchronizes.
/// </summary>
internal sealed class RequestMemory(Guid[] ownActors, IdempotencyBounds bounds)
{
    private readonly IdempotencyMemory _memory = new() { RoomBytes = bounds.RoomBytes };

    public IdempotencyFigures Figures => _memory.Figures;

    public RequestResult? Find(string key)
    {
        if (_memory.Find(key) is not { Record: var record } found)
            return null;
        var answer = new PayloadReader(record.Answer, "result of a request");
        var (dot, context) = (answer.Dot(), answer.Sized());
        var stamp = new IdempotencyStamp(key, found.RequestHash, answer.Rest)
        {
            Lifetime = found.Terms is { IsBrief: true } brief ? AsLifetime(brief.Guarantee) : TimeSpan.Zero,
            Scope = found.Terms?.Scope ?? 0,
        };
        return new(stamp, dot, record.Version, record.Existed, context) { IsGuaranteed = found.Terms is not null };
    }

    public void Expire(Timestamp now) => _memory.Expire(now);

    public void DropSpare(Timestamp now) => _memory.DropSpare(now);

    /// <summary>Returns the refusal of a new key; null if there is room for it.</summary>
    public Failure? CheckCapacity(IdempotencyStamp stamp, Timestamp now)
    {
        _memory.Expire(now);
        return _memory.CheckCapacity(bounds.TermsOf(stamp));
    }

    /// <summary>
    /// Adds a result, unless it was already loaded from a checkpoint. A result of another replica cannot be refused, so
    /// it gets a guarantee only while there is room.
    /// </summary>
    /// <param name="logged">The timestamp of its record.</param>
    public void Add(RequestResult result, Timestamp logged)
    {
        var answer = new PayloadWriter();
        answer.Dot(result.Dot);
        answer.Sized(result.Context.Span);
        answer.Bytes(result.Stamp.Answer.Span);
        _memory.Expire(logged);
        var isSpare = !result.IsGuaranteed || (_memory.IsFull && !ownActors.Contains(result.Dot.Actor));
        _memory.Add(
            result.Stamp with
            {
                Answer = answer.ToArray(),
            },
            bounds.TermsOf(result.Stamp),
            new(result.Version, result.Existed, RoutingKey: default) { NeedsAnswer = true, IsSpare = isSpare },
            logged
        );
    }

    public void Restore(in KeptResult kept) => _memory.Restore(kept);

    /// <summary>Captures the results whose time is not over.</summary>
    public IEnumerable<KeptResult> Capture(Timestamp now)
    {
        _memory.Expire(now);
        return _memory.Capture().Results;
    }

    /// <summary>The guarantee began when this replica logged the result, which can be long after the write.</summary>
    private static TimeSpan AsLifetime(TimeSpan guarantee) =>
        new(Math.Clamp(guarantee.Ticks, TimeSpan.TicksPerSecond, TransactionLimits.MaxIdempotencyLifetime.Ticks));
}
