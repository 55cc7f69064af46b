using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>A hint that a node keeps.</summary>
/// <param name="Lsn">The record that brought it.</param>
/// <param name="Created">When, by the node's clock.</param>
internal sealed record StoredHint(Lsn Lsn, Timestamp Created, Hint Hint)
{
    /// <summary>About the bytes around the key and the state of a hint in memory.</summary>
    public const long OverheadBytes = 300;

    /// <summary>Bytes of key and state.</summary>
    public long Bytes => Hint.Key.Length + Hint.State.Length;

    /// <summary>About the memory that a hint takes. The quotas and the guard of the node's memory count this.</summary>
    public static long AllocatedBytesOf(Hint hint) => hint.Key.Length + hint.State.Length + OverheadBytes;

    internal static byte[] Encode(Timestamp created, Hint hint)
    {
        var writer = new PayloadWriter();
        writer.Timestamp(created);
        writer.Int64(hint.Partition.Value);
        writer.Guid(hint.Target.Id);
        writer.Sized(Encoding.UTF8.GetBytes(hint.Target.Node));
        writer.Int64(hint.Epoch);
        writer.Sized(hint.Key.Span);
        writer.Sized(hint.State.Span);
        return writer.ToArray();
    }

    internal static StoredHint Decode(Lsn lsn, ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "hint");
        var created = reader.Timestamp();
        var partition = new RangeId(reader.Int64());
        var id = reader.Guid();
        var target = new ReplicaDescriptor(Encoding.UTF8.GetString(reader.Sized().Span), id);
        var epoch = reader.Int64();
        var hint = new Hint(partition, target, reader.Sized().ToArray(), reader.Sized().ToArray(), epoch);
        reader.End();
        return new(lsn, created, hint);
    }
}
