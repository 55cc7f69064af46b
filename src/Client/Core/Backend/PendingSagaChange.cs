namespace GrainDb.Client.Core.Backend;

/// <summary>A change of a saga that travels with a transaction's commit. Documents are JSON; empty for none.</summary>
/// <param name="Id">The saga's id, or that of a step's call.</param>
internal abstract record PendingSagaChange(string Id)
{
    /// <summary>A version of null is the newest.</summary>
    public sealed record Start(string Id, string Definition, int? Version, byte[] Input) : PendingSagaChange(Id);

    public sealed record Signal(string Id, string Name, byte[] Value) : PendingSagaChange(Id);

    public sealed record Cancel(string Id, string? Reason) : PendingSagaChange(Id);

    public sealed record Step(string Id, byte[] Output) : PendingSagaChange(Id);
}
