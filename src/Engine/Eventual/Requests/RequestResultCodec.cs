using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The bytes of the remembered result of a write with an idempotency key.
/// <code>
/// u8 format version · bytes idempotency key (ASCII) · u128 hash of the request · bytes answer
/// 16 bytes actor · varint counter · u64 timestamp · u8 existed · bytes context
/// u32 lifetime in milliseconds · u32 scope          only in version 2, which a guaranteed result has
/// </code>
/// </summary>
internal static class RequestResultCodec
{
    private const byte Unguaranteed = 1;
    private const byte Guaranteed = 2;

    public static byte[] Encode(RequestResult result)
    {
        var writer = new PayloadWriter();
        writer.Byte(result.IsGuaranteed ? Guaranteed : Unguaranteed);
        writer.Sized(Encoding.ASCII.GetBytes(result.Stamp.Key));
        writer.UInt128(result.Stamp.RequestHash);
        writer.Sized(result.Stamp.Answer.Span);
        writer.Dot(result.Dot);
        writer.Timestamp(result.Version);
        writer.Byte(result.Existed ? (byte)1 : (byte)0);
        writer.Sized(result.Context.Span);
        if (result.IsGuaranteed)
        {
            writer.UInt32((uint)result.Stamp.Lifetime.TotalMilliseconds);
            writer.UInt32(result.Stamp.Scope);
        }

        return writer.ToArray();
    }

    public static RequestResult Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "result of a request");
        var format = reader.Byte();
        if (format is not (Unguaranteed or Guaranteed))
            throw reader.Bad($"unknown format version {format}");
        var key = Encoding.ASCII.GetString(reader.Sized().Span);
        var hash = reader.UInt128();
        var answer = reader.Sized().ToArray();
        var dot = reader.Dot();
        var version = reader.Timestamp();
        var existed = reader.Byte() != 0;
        var context = reader.Sized().ToArray();
        var stamp = new IdempotencyStamp(key, hash, answer);
        if (format == Guaranteed)
            stamp = stamp with { Lifetime = TimeSpan.FromMilliseconds((long)reader.UInt32()), Scope = reader.UInt32() };
        reader.End();
        return new(stamp, dot, version, existed, context) { IsGuaranteed = format == Guaranteed };
    }
}
