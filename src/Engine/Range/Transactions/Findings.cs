using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>Joins what the ranges of a one-request transaction have evaluated. Not thread-safe.</summary>
internal sealed class Findings
{
    /// <summary>
    /// Refuses a part whose answer needs one snapshot of all ranges, such as a failed check. The coordinator then reads
    /// that snapshot.
    /// </summary>
    public static readonly Failure NeedsSnapshot = Failure.NotApplied(
        ErrorCode.TransactionConflict,
        "the transaction must be evaluated anew; try again"
    ) with
    {
        Conflict = ConflictReason.Condition,
    };

    private static readonly TransactFound NotYet = new();

    private readonly TransactFound[] _reads;
    private readonly long?[] _increments;
    private readonly bool[] _existed;

    public Findings(TransactRequest request)
    {
        _reads = request.Reads.Count == 0 ? [] : new TransactFound[request.Reads.Count];
        Array.Fill(_reads, NotYet);
        _increments = new long?[request.Writes.Count];
        _existed = WriteRules.Existed(request, static _ => false);
    }

    /// <summary>Continues a copy of the results so far.</summary>
    public Findings(TransactResult others) =>
        (_reads, _increments, _existed) = ([.. others.Reads], [.. others.Increments], [.. others.Existed]);

    public TransactResult Result =>
        new()
        {
            Reads = _reads,
            Increments = _increments,
            Existed = _existed,
        };

    public void Add(TransactPart part, TransactResult found)
    {
        for (var i = 0; i < part.ReadPlaces.Length; i++)
            _reads[part.ReadPlaces[i]] = found.Reads[i];
        for (var i = 0; i < part.WritePlaces.Length; i++)
            _increments[part.WritePlaces[i]] = found.Increments[i];
        for (var i = 0; i < found.Existed.Count; i++)
            _existed[part.WritePlaces[i]] = found.Existed[i];
    }
}
