using GrainDb.Histories;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;

namespace GrainDb.Simulation.Requests;

/// <summary>A put, or the puts of one transaction, and all that clients were told of it.</summary>
internal sealed class AtomicWrite(Operation[] puts)
{
    public Operation[] Puts => puts;

    /// <summary>None for a plain put, and as long as no client knows the id.</summary>
    public TransactionId Transaction { get; set; }

    /// <summary>Each certain answer: the commit timestamp, or zero if the write never takes effect.</summary>
    public List<(Timestamp Commit, string Words)> Told { get; } = [];

    /// <summary>The puts without their conditions.</summary>
    public IEnumerable<KeyWrite> KeyWrites =>
        puts.Select(put => new KeyWrite(
            RequestHistory.Bytes(put.Key),
            WriteKind.Put,
            RequestHistory.Bytes(put.Value!),
            "",
            default,
            null
        ));

    /// <summary>The only put, with its condition.</summary>
    public KeyWrite ToPut() => KeyWrites.Single() with { Condition = puts[0].Condition };

    /// <summary>
    /// The puts as a one-request transaction, with their conditions as its checks. Packed writes can check the absence
    /// of all their keys themselves.
    /// </summary>
    public TransactRequest ToRequest()
    {
        var writes = PackedPuts.OfEverySecond(
            KeyWrites.Select(write => new TransactWrite(RequestHistory.Keyspace.Name, write, Increment: null))
        );
        if (writes is PackedWrites packed && puts.All(put => put.Condition.Kind == ConditionKind.NotExists))
            return new() { Writes = packed with { RequiresAbsence = true } };
        return new()
        {
            Checks = [.. puts.Where(put => put.Condition.Kind != ConditionKind.None).Select(CheckOf)],
            Writes = writes,
        };
    }

    public override string ToString() =>
        $"{string.Join(", ", puts.Select(put => $"{put.Key} := {put.Value}"))} ({Transaction})";

    private static TransactCheck CheckOf(Operation put) =>
        new(
            RequestHistory.Keyspace.Name,
            RequestHistory.Bytes(put.Key),
            put.Condition.Kind == ConditionKind.NotExists ? CheckKind.NotExists : CheckKind.VersionEquals,
            put.Condition.Version,
            default
        );
}
