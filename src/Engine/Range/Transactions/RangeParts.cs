using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>Divides a one-request transaction into the parts that its ranges evaluate. Pure.</summary>
/// <remarks>
/// A transaction needs a snapshot if it scans, names a snapshot, writes nothing, or only reads in one of its ranges. So
/// does one with snapshot isolation that reads a key which it neither writes nor checks.
/// </remarks>
internal sealed class RangeParts(TransactRequest request, Func<string, IKeyspaceRoutes?> routesOf)
{
    private readonly Dictionary<RangeId, Part> _parts = [];

    /// <returns>Null if the transaction needs a snapshot, or this node does not know all its ranges.</returns>
    public CommitParticipant[]? Divide(TransactionId id, Timestamp now)
    {
        if (
            request.Writes.Count == 0
            || !TryAddWrites(out var stamped)
            || !TryAddChecks()
            || !TryAddReads()
            || _parts.Count < 2
        )
            return null;
        var (participants, next) = (new CommitParticipant[_parts.Count], 0);
        foreach (var (range, part) in _parts)
            participants[next++] = new(
                range,
                part.Keyspace,
                WorkOf(part, id, now, part == stamped ? request.Idempotency : null)
            );
        return participants;
    }

    /// <param name="stamped">Stores the idempotency key, as <see cref="TransactionCoordinator"/> has it.</param>
    private bool TryAddWrites(out Part? stamped)
    {
        (stamped, var least) = (null, ReadOnlyMemory<byte>.Empty);
        for (var i = 0; i < request.Writes.Count; i++)
        {
            var write = request.Writes[i];
            if (Find(write.Keyspace, write.Write.Key, out var key) is not { } part)
                return false;
            var routed = key.Equals(write.Write.Key) ? write.Write : write.Write with { Key = key };
            part.Writes.Add(write with { Keyspace = "", Write = routed, Lease = null });
            part.WritePlaces.Add(i);
            var order =
                stamped is null ? -1
                : request.StampsFirstWrite ? 1
                : string.CompareOrdinal(write.Keyspace, stamped.Keyspace.Name);
            if (order < 0 || (order == 0 && key.Span.SequenceCompareTo(least.Span) < 0))
                (stamped, least) = (part, key);
        }

        return true;
    }

    private bool TryAddChecks()
    {
        foreach (var check in request.Checks)
        {
            if (Find(check.Keyspace, check.Key, out var key) is not { } part)
                return false;
            part.Checks.Add(check with { Keyspace = "", Key = key });
        }

        return true;
    }

    /// <summary>Reads must add no lock under snapshot isolation. A range that is only read needs no record.</summary>
    private bool TryAddReads()
    {
        for (var i = 0; i < request.Reads.Count; i++)
        {
            var read = request.Reads[i];
            if (
                read.IsScan
                || Find(read.Keyspace, read.Start, out var key) is not { } part
                || part is { Writes: [], Checks: [] }
                || (
                    (request.Isolation ?? part.Keyspace.DefaultIsolation) != IsolationLevel.Serializable
                    && !part.Locks(key)
                )
            )
                return false;
            part.Reads.Add(read with { Keyspace = "", Start = key });
            part.ReadPlaces.Add(i);
        }

        return true;
    }

    private Part? Find(string keyspace, ReadOnlyMemory<byte> userKey, out ReadOnlyMemory<byte> key)
    {
        key = default;
        if (routesOf(keyspace) is not { Keyspace.Family: KeyspaceFamily.Strong } routes)
            return null;
        key = RoutingKey.Of(routes.Keyspace.Partitioning, userKey);
        var range = routes.Find(key.Span);
        return _parts.GetValueOrDefault(range.Id) ?? (_parts[range.Id] = new(routes.Keyspace, range));
    }

    private TransactionWork WorkOf(Part part, TransactionId id, Timestamp now, IdempotencyStamp? stamp)
    {
        var writes = new KeyWrite[part.Writes.Count];
        for (var i = 0; i < writes.Length; i++)
            writes[i] = part.Writes[i].Write;
        var own = new TransactRequest
        {
            Checks = part.Checks.ToArray(),
            Reads = part.Reads.ToArray(),
            Writes = part.Writes.ToArray(),
            ReportsExisted = request.ReportsExisted,
            StoresDetails = request.StoresDetails,
        };
        return new()
        {
            Transaction = id,
            ReadTimestamp = now,
            Deadline = TransactionDeadline.Of(id),
            Generation = part.Range.Generation,
            Writes = writes,
            ReadKeys = CoordinatorFaults.EvaluateWithoutLock ? [] : LockedKeys(part, writes),
            Idempotency = stamp,
            Part = new(own, [.. part.ReadPlaces], [.. part.WritePlaces], TransactionLimits.MaxBytes / _parts.Count),
        };
    }

    /// <summary>The keys that a part evaluates, and that get no intent.</summary>
    private static ReadOnlyMemory<byte>[] LockedKeys(Part part, KeyWrite[] writes) =>
        (part.Checks is [] || (part.Checks is [var checks] && part.WritesFirst(checks.Key)))
        && (part.Reads is [] || (part.Reads is [var reads] && part.WritesFirst(reads.Start)))
            ? []
            :
            [
                .. part
                    .Checks.Select(check => check.Key)
                    .Concat(part.Reads.Select(read => read.Start))
                    .Except(writes.Select(write => write.Key), KeyComparer.Instance),
            ];

    private sealed class Part(KeyspaceDescriptor keyspace, RangeDescriptor range)
    {
        private HashSet<ReadOnlyMemory<byte>>? _locked;

        public KeyspaceDescriptor Keyspace => keyspace;

        public RangeDescriptor Range => range;

        public List<TransactCheck> Checks { get; } = [];

        public List<TransactRead> Reads { get; } = [];

        public List<TransactWrite> Writes { get; } = [];

        public List<int> ReadPlaces { get; } = [];

        public List<int> WritePlaces { get; } = [];

        public bool WritesFirst(ReadOnlyMemory<byte> key) =>
            Writes is [var first, ..] && first.Write.Key.Span.SequenceEqual(key.Span);

        /// <summary>Whether the key is written or checked. Call it after all of these were added.</summary>
        public bool Locks(ReadOnlyMemory<byte> key) =>
            WritesFirst(key)
            || (
                _locked ??= new(
                    Writes.Select(write => write.Write.Key).Concat(Checks.Select(check => check.Key)),
                    KeyComparer.Instance
                )
            ).Contains(key);
    }
}
