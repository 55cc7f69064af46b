using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>The writes of one commit, with routing keys: either ordinary ones, or packed ones.</summary>
internal readonly struct CommitWrites
{
    private CommitWrites(KeyWrite[] ordinary, PackedWrites? packed)
    {
        Ordinary = ordinary;
        Packed = packed;
    }

    /// <summary>Empty if they are packed.</summary>
    public KeyWrite[] Ordinary { get; }

    public PackedWrites? Packed { get; }

    public int Count => Packed?.Count ?? Ordinary.Length;

    public IEnumerable<ReadOnlyMemory<byte>> Keys => Packed?.Keys ?? Ordinary.Select(write => write.Key);

    public static implicit operator CommitWrites(KeyWrite[] writes) => new(writes, packed: null);

    public static implicit operator CommitWrites(PackedWrites writes) => new([], writes);

    /// <summary>All that a range commits for a transaction (see <see cref="TransactionWork.Packed"/>).</summary>
    public static CommitWrites Of(TransactionWork work) => work.Packed is { } packed ? packed : work.Writes;

    public ReadOnlySpan<byte> KeyAt(int index) => Packed is null ? Ordinary[index].Key.Span : Packed.RowAt(index).Key;

    public bool IsDeletionAt(int index) =>
        Packed is null ? Ordinary[index].Kind == WriteKind.Delete : Packed.RowAt(index).IsDeletion;
}
