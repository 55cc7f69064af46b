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
    /// <summary>Bytes of key and state.</summary>
    public long Bytes => Hint.Key.Length + Hint.State.Length;

    internal static byte[] Encode(Timestamp created, Hint hint)
    {
        var writer = new PayloadWriter();
        writer.Timestamp(created);
        writer.Int64(hint.Partition.Value);
        HintTarget.Write(writer, hint.Target);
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
        var target = HintTarget.Read(reader);
        var epoch = reader.Int64();
        var hint = new Hint(partition, target, reader.Sized().ToArray(), reader.Sized().ToArray(), epoch);
        reader.End();
        return new(lsn, created, hint);
    }
}

/// <summary>A replica that lacks hints: one whose quota was used up, or whose hints grew too old.</summary>
/// <param name="Target">The replica.</param>
internal readonly record struct HintTarget(RangeId Partition, ReplicaDescriptor Target)
{
    internal static void Write(PayloadWriter to, ReplicaDescriptor target)
    {
        to.Guid(target.Id);
        to.Sized(System.Text.Encoding.UTF8.GetBytes(target.Node));
    }

    internal static ReplicaDescriptor Read(PayloadReader from)
    {
        var id = from.Guid();
        return new(System.Text.Encoding.UTF8.GetString(from.Sized().Span), id);
    }

    internal byte[] Encode()
    {
        var writer = new PayloadWriter();
        writer.Int64(Partition.Value);
        Write(writer, Target);
        return writer.ToArray();
    }

    internal static HintTarget Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "target of hints");
        var target = new HintTarget(new RangeId(reader.Int64()), Read(reader));
        reader.End();
        return target;
    }
}
