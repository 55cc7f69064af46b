using System.Text;
using GrainDb.Histories;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Requests;

/// <summary>What the clients of a run have asked, and what they were told.</summary>
internal sealed class RequestHistory(World world)
{
    /// <summary>Few keys, so that clients meet. They begin in three ranges.</summary>
    public static readonly string[] Keys = ["a", "d", "g", "j", "m", "r", "u", "x"];

    public static readonly KeyspaceDescriptor Keyspace = DataKeyspace.Descriptor with
    {
        ReplicationFactor = 3,
        SplitKeys = ["h"u8.ToArray(), "p"u8.ToArray()],
    };

    private readonly History _operations = new();
    private int _values;

    public long Now => world.Now;

    public IReadOnlyList<Operation> Operations => _operations.Snapshot();

    public List<AtomicWrite> Writes { get; } = [];

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    public static SeenState Seen(ReadResult read) =>
        read.Found ? new(Text(read.Value), read.Version) : SeenState.Absent;

    /// <summary>The condition that a key still is as it was seen.</summary>
    public static WriteCondition StillAt(SeenState seen) =>
        new(seen.IsAbsent ? ConditionKind.NotExists : ConditionKind.VersionEquals, seen.Version);

    /// <summary>Notes puts of new values, which must take effect together and only if their conditions hold.</summary>
    public AtomicWrite Write(string client, IEnumerable<(string Key, WriteCondition Condition)> puts)
    {
        var operations = puts.Select(put =>
            _operations.Invoke(
                new()
                {
                    Client = client,
                    Key = put.Key,
                    Kind = OperationKind.Put,
                    Condition = put.Condition,
                    Value = $"v{++_values}",
                    Invoked = Now,
                }
            )
        );
        Writes.Add(new AtomicWrite([.. operations]));
        return Writes[^1];
    }

    /// <summary>Notes an answer to a write. No answer, and an unknown outcome, promise nothing.</summary>
    public void Answer(AtomicWrite write, Failure? failure, Timestamp commit)
    {
        if (failure is { Code: ErrorCode.InvalidRequest or ErrorCode.Internal })
            world.Fail($"a valid request is refused: {write}: {failure.Detail}");
        if (failure?.Transaction is { } id)
            write.Transaction = id;
        if (failure is null or { Outcome: Outcome.NotApplied })
            Tell(write, failure is null ? commit : Timestamp.Zero, failure?.Detail ?? "done");
    }

    /// <summary>Notes what a node has found out about the transaction of a write.</summary>
    public void Found(AtomicWrite write, TransactionView? found)
    {
        if (found is { Status: TransactionStatus.Committed or TransactionStatus.Aborted })
            Tell(write, found.CommitTimestamp, $"found {found.Status}: {found.Reason}");
    }

    /// <summary>
    /// Notes that a client was told of a commit at a timestamp, or with zero that there never is one.
    /// </summary>
    public void Tell(AtomicWrite write, Timestamp commit, string words)
    {
        write.Told.Add((commit, words));
        if (write.Told.Count > 1)
            return;
        var outcome = commit.IsZero ? OperationOutcome.NotApplied : OperationOutcome.Ok;
        foreach (var put in write.Puts)
            _operations.Return(put with { Outcome = outcome, Version = commit, Returned = Now, AnsweredBy = words });
    }

    /// <summary>Notes a read that has just returned. One that is not stale must be linearizable.</summary>
    public void Read(string client, string key, long invoked, SeenState seen, Timestamp at, bool isStale) =>
        _operations.Invoke(
            new()
            {
                Client = client,
                Key = key,
                Kind = OperationKind.Read,
                Invoked = invoked,
                Returned = Now,
                Outcome = OperationOutcome.Ok,
                Seen = seen,
                ReadAt = at,
                IsStaleRead = isStale,
            }
        );
}
