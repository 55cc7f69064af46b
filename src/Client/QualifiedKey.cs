using GrainDb.Shared;

namespace GrainDb.Client;

/// <summary>A key with its keyspace.</summary>
/// <param name="Keyspace">Name of the keyspace.</param>
/// <param name="Key">The key.</param>
public readonly record struct QualifiedKey(string Keyspace, Key Key)
{
    /// <summary>As messages name it: <c>'hot/1' in default</c>. A long key is cut.</summary>
    public override string ToString() => ErrorText.Name(Keyspace, Key.Bytes.Span);

    /// <summary>For a key that outlasts its call, after which the caller may reuse its buffer.</summary>
    internal QualifiedKey Copy() => this with { Key = Key.Copy() };
}
