using GrainDb.Shared;

namespace GrainDb.Interfaces.Errors;

/// <summary>A key that an error is about, such as one on which two transactions conflict.</summary>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="Key">The user's key.</param>
[GenerateSerializer, Immutable, Alias("graindb.conflict-key")]
public readonly record struct ConflictKey([property: Id(0)] string Keyspace, [property: Id(1)] ReadOnlyMemory<byte> Key)
{
    /// <summary>As messages name it: <c>'hot/1' in default</c>. A long key is cut.</summary>
    public override string ToString() => ErrorText.Name(Keyspace, Key.Span);
}
