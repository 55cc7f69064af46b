using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Applies a write to the state of its key, on the replica that coordinates it. The result depends only on both. So the
/// write is evaluated once, and replicas exchange only states.
/// </summary>
internal static class WriteEvaluator
{
    /// <summary>Evaluates a write.</summary>
    /// <param name="policy">The keyspace's policy.</param>
    /// <param name="current">The key's present state on this replica.</param>
    /// <param name="dot">The dot of the write. It must be above all earlier ones of its actor.</param>
    /// <param name="now">The time of this replica's clock.</param>
    /// <param name="result">The new state, if the write is accepted.</param>
    /// <returns>Null if the write is accepted, otherwise the reason why not.</returns>
    public static Failure? Evaluate(
        ConflictPolicy policy,
        DottedSet current,
        EventualWrite write,
        Dot dot,
        Timestamp now,
        out EvaluatedWrite result
    )
    {
        result = default;
        if (!CausalContext.TryDecode(write.Context, write.Key.Span, out var context, out var problem))
            return Refuse(ErrorCode.InvalidRequest, problem);
        if (context.Seen[dot.Actor] >= dot.Counter)
            return Refuse(
                ErrorCode.InvalidRequest,
                "the context names writes that never happened; send it exactly as a read returned it"
            );
        if (context.Newest > now.Add(EventualLimits.MaxContextAhead))
            return Refuse(
                ErrorCode.InvalidRequest,
                "the context is too far in the future; send it exactly as a read returned it"
            );
        var newest = Timestamp.Later(current.NewestTimestamp, context.Newest);
        if (newest == Timestamp.Max)
            return Refuse(ErrorCode.Internal, "the key already has the largest possible timestamp");
        var at = new NewVersion(dot, EventualFaults.TimestampByClock ? now : Timestamp.Later(now, newest.Next));
        if (CheckKind(policy, write) is { } refusal)
            return refusal;
        return CrdtReading.IsCrdt(policy)
            ? EvaluateType(policy, current, write, context, at, out result)
            : EvaluateValue(policy, current, write, context, at, now, out result);
    }

    private static Failure? CheckKind(ConflictPolicy policy, EventualWrite write)
    {
        if (write.Kind == EventualWriteKind.Operate)
        {
            var fits = (policy, write.Operation?.Action) switch
            {
                (ConflictPolicy.Counter, CrdtAction.Increment) => true,
                (ConflictPolicy.ObservedRemoveSet, CrdtAction.Add or CrdtAction.Remove) => true,
                (ConflictPolicy.LastWriterWinsMap, CrdtAction.Set or CrdtAction.Remove) => true,
                (ConflictPolicy.Register, CrdtAction.Set) => write.Operation!.Fields is [{ Name.IsEmpty: true }],
                _ => false,
            };
            return !fits ? Refuse(ErrorCode.UnsupportedForFamily, "keys of this keyspace do not support this operation")
                : write.Operation!.Action != CrdtAction.Increment && write.Operation.Fields.Count == 0
                    ? Refuse(ErrorCode.InvalidRequest, "the operation needs at least one name")
                : null;
        }

        return write.Kind == EventualWriteKind.Put && CrdtReading.IsCrdt(policy)
            ? Refuse(
                ErrorCode.UnsupportedForFamily,
                "keys of this keyspace have a data type; use its operations instead of a value"
            )
            : null;
    }

    private static Failure? EvaluateValue(
        ConflictPolicy policy,
        DottedSet current,
        EventualWrite write,
        CausalContext context,
        NewVersion at,
        Timestamp now,
        out EvaluatedWrite result
    )
    {
        var delete = write.Kind == EventualWriteKind.Delete;

        // The coordinator has asked the other replicas for those actors (EventualReplica.LacksWhatGoes).
        var seen = context.Overfills(current.Context)
            ? VersionVector.Of(context.Seen.Entries.Where(entry => current.Context[entry.Actor] > 0))
            : context.Seen;
        if (policy == ConflictPolicy.LastWriterWins || (delete && write.Context.IsEmpty))
            seen = seen.Join(current.Context);
        var expires =
            delete ? Timestamp.Zero
            : write is { ExpiresAt.IsZero: true, TimeToLive: { } lifetime } ? at.Timestamp.Add(lifetime)
            : write.ExpiresAt;
        var sibling = new Sibling(at.Dot, at.Timestamp, delete, expires, delete ? default : StoredBytes(write));
        var set = current.Write(seen, sibling);

        // Replacing a single value is no conflict.
        Sibling[] superseded =
            current.Siblings.Count > 1 ? [.. current.Siblings.Where(present => !set.Siblings.Contains(present))] : [];
        if (set.Siblings.Count > EventualLimits.MaxSiblings || set.StoredBytes > EventualLimits.MaxSiblingBytes)
            set = set.Keep(present => !present.IsExpiredAt(now)); // expired values must not count towards the limits
        result = new(
            set,
            sibling,
            superseded.Length > 1
                ? [ConflictRules.Record(write.Key, ConflictResolution.Writer, at.Dot, superseded, at.Timestamp)]
                : []
        );
        return CheckSize(write, sibling, set);
    }

    private static Failure? EvaluateType(
        ConflictPolicy policy,
        DottedSet current,
        EventualWrite write,
        CausalContext context,
        NewVersion at,
        out EvaluatedWrite result
    )
    {
        result = default;
        var deletes = write.Kind == EventualWriteKind.Delete;
        byte[] state;
        if (policy == ConflictPolicy.Counter)
        {
            try
            {
                state = Count(current, write, at);
            }
            catch (OverflowException)
            {
                return Refuse(ErrorCode.InvalidRequest, "the counter would exceed 64 bits");
            }
        }
        else
        {
            var map = Change(current, write, context, at);
            deletes &= map.Count == 0; // the rest was written concurrently and stays
            state = map.Encode();
        }

        var sibling = new Sibling(at.Dot, at.Timestamp, deletes, Timestamp.Zero, state);
        result = new(current.Write(current.Context, sibling), sibling, []);
        return CheckSize(write, sibling, result.Set);
    }

    private static byte[] Count(DottedSet current, EventualWrite write, NewVersion at)
    {
        var counter = CrdtReading.Counter(current);
        return (
            write.Kind == EventualWriteKind.Delete ? counter.Reset() : counter.Increment(at.Dot, write.Operation!.By)
        ).Encode();
    }

    private static DotMapState Change(DottedSet current, EventualWrite write, CausalContext context, NewVersion at)
    {
        var map = CrdtReading.Map(current);
        var seen = write.Context.IsEmpty || EventualFaults.RemoveUnseen ? null : context.Seen;
        var changed = write switch
        {
            { Kind: EventualWriteKind.Delete } => map.Clear(at.Dot, seen),
            { Operation: { Action: CrdtAction.Remove } removal } => map.Remove(at.Dot, removal.Fields, seen),
            _ => map.Set(new FieldWrite(at.Dot, at.Timestamp, default), write.Operation!.Fields),
        };
        return EventualFaults.ForgetRemoved ? changed.WithoutMemory(at.Dot) : changed;
    }

    private static Failure? CheckSize(EventualWrite write, Sibling sibling, DottedSet set)
    {
        if (write.Kind == EventualWriteKind.Delete)
            return null; // a deletion must always be possible
        if (
            (write.Kind == EventualWriteKind.Put ? write.Value.Length : sibling.Stored.Length)
            > EventualLimits.MaxValueBytes
        )
            return Refuse(
                ErrorCode.ValueTooLarge,
                $"the value or data type would have more than {EventualLimits.MaxValueBytes} bytes"
            );
        if (set.Siblings.Count > EventualLimits.MaxSiblings)
            return Refuse(
                ErrorCode.TooManySiblings,
                $"the key has {EventualLimits.MaxSiblings} concurrent values; "
                    + "read it, and write with the context of that read"
            );
        return set.StoredBytes > EventualLimits.MaxSiblingBytes && set.Siblings.Count > 1
            ? Refuse(
                ErrorCode.TooManySiblings,
                $"the key's concurrent values would have more than {EventualLimits.MaxSiblingBytes} bytes; "
                    + "read it, and write with the context of that read"
            )
            : null;
    }

    private static byte[] StoredBytes(EventualWrite write)
    {
        var header = StoredValue.HeaderLength(write.ContentType);
        var stored = new byte[header + write.Value.Length];
        StoredValue.WriteHeader(write.ContentType, stored);
        write.Value.CopyTo(stored.AsMemory(header));
        return stored;
    }

    private static Failure Refuse(ErrorCode code, string detail) => Failure.NotApplied(code, detail);

    private readonly record struct NewVersion(Dot Dot, Timestamp Timestamp);
}

/// <summary>The result of a write.</summary>
/// <param name="Set">The key's new state.</param>
/// <param name="Written">The new value in that state.</param>
/// <param name="Conflicts">The conflicts that the write resolved.</param>
internal readonly record struct EvaluatedWrite(DottedSet Set, Sibling Written, IReadOnlyList<ConflictRecord> Conflicts);
