using System.Buffers;
using System.Buffers.Binary;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// Writes the fields of a payload. Numbers are little-endian, or LEB128 (<see cref="Mvcc.Varint"/>) if they are usually
/// small. Ids are big-endian, so that their bytes sort in the same order.
/// </summary>
internal readonly struct PayloadWriter(ArrayBufferWriter<byte> output)
{
    private const int KeptBytes = 32 << 10;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _ofThread;

    public PayloadWriter()
        : this(new ArrayBufferWriter<byte>()) { }

    public int Length => output.WrittenCount;

    public ReadOnlySpan<byte> Written => output.WrittenSpan;

    /// <summary>
    /// An empty writer for about so many bytes. They are valid only until this thread asks for the next one.
    /// </summary>
    public static PayloadWriter OfThread(long bytes)
    {
        if (bytes > KeptBytes)
            return new();
        (_ofThread ??= new()).ResetWrittenCount();
        return new(_ofThread);
    }

    public byte[] ToArray() => output.WrittenSpan.ToArray();

    public void Clear() => output.ResetWrittenCount();

    public void Byte(byte value)
    {
        output.GetSpan(1)[0] = value;
        output.Advance(1);
    }

    public void UInt16(int value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(output.GetSpan(2), checked((ushort)value));
        output.Advance(2);
    }

    public void UInt32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(output.GetSpan(4), value);
        output.Advance(4);
    }

    public void Int32(int value) => UInt32(unchecked((uint)value));

    public void UInt64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(output.GetSpan(8), value);
        output.Advance(8);
    }

    public void Int64(long value) => UInt64(unchecked((ulong)value));

    public void UInt128(UInt128 value)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(output.GetSpan(16), value);
        output.Advance(16);
    }

    public void Varint(ulong value) => output.Advance(Mvcc.Varint.Write(output.GetSpan(Mvcc.Varint.MaxBytes), value));

    public void Guid(Guid value)
    {
        value.TryWriteBytes(output.GetSpan(16), bigEndian: true, out var written);
        output.Advance(written);
    }

    public void Dot(Dot value)
    {
        Guid(value.Actor);
        Varint(value.Counter);
    }

    public void Timestamp(Timestamp value) => UInt64(value.Value);

    public void Transaction(TransactionId value)
    {
        value.Write(output.GetSpan(TransactionId.Bytes));
        output.Advance(TransactionId.Bytes);
    }

    public void Bytes(ReadOnlySpan<byte> value) => output.Write(value);

    /// <summary>Writes the length and then the bytes.</summary>
    public void Sized(ReadOnlySpan<byte> value)
    {
        Varint((ulong)value.Length);
        output.Write(value);
    }
}
