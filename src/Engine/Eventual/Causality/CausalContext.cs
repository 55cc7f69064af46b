using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// What a reader has seen of a key. Clients get it with each read and return it unchanged with their next write
/// (<c>GrainDb-Context</c>).
/// <para>
/// The hash of the key and the checksum detect mistakes; they are not a signature. Counters are positions in logs that
/// all keys of a partition share. So the context of one key would cover most writes of another, and using the wrong one
/// would silently supersede values. A client that may write a key can still invent a context that it never read.
/// </para>
/// <code>
/// u8 format version, 2 · vector · u64 newest timestamp · u32 hash of the key · u32 CRC-32C of everything before
/// (all of it written in base64url)
/// </code>
/// </summary>
/// <param name="Seen">The writes that the reader has seen.</param>
/// <param name="Newest">
/// No value that the reader has seen is newer. The next write gets a later timestamp, whichever node's clock it uses.
/// </param>
/// <param name="KeyHash">The hash of the key that was read (<see cref="HashOf"/>).</param>
internal sealed record CausalContext(VersionVector Seen, Timestamp Newest, uint KeyHash)
{
    /// <summary>The context of a client that has read nothing.</summary>
    public static readonly CausalContext None = new(VersionVector.Empty, Timestamp.Zero, KeyHash: 0);

    private const byte Format = 2;

    /// <summary>
    /// The context of a client that has read this state of a key. Beyond <see cref="EventualLimits.MaxActors"/> it
    /// leaves out actors of which no write stands. A replica that is behind can then keep a superseded value beside the
    /// next write, until it merges with one that is not.
    /// </summary>
    public static CausalContext Of(ConflictPolicy policy, DottedSet set, ReadOnlySpan<byte> key)
    {
        var seen = set.Context;
        if (seen.Count > EventualLimits.MaxActors)
        {
            var standing = CrdtReading.StandingWrites(policy, set).Select(dot => dot.Actor).ToHashSet();
            seen = VersionVector.Of(
                seen.Entries.OrderBy(entry => !standing.Contains(entry.Actor))
                    .Take(Math.Max(standing.Count, EventualLimits.MaxActors))
            );
        }

        return new(seen, set.NewestTimestamp, HashOf(key));
    }

    /// <summary>
    /// Whether a write with this context would take a state beyond <see cref="EventualLimits.MaxActors"/> with actors
    /// that it does not know. They may be invented, and the state would keep them for good.
    /// </summary>
    internal bool Overfills(VersionVector known) =>
        known.Count + Seen.Count > EventualLimits.MaxActors
        && Seen.Entries.Count(entry => known[entry.Actor] == 0) is > 0 and var unknown
        && known.Count + unknown > EventualLimits.MaxActors;

    /// <summary>The hash that identifies a key in its contexts.</summary>
    public static uint HashOf(ReadOnlySpan<byte> key) => (uint)XxHash3.HashToUInt64(key);

    /// <summary>Returns the encoded bytes.</summary>
    public byte[] Encode()
    {
        var writer = PayloadWriter.OfThread(EventualLimits.MaxContextBytes);
        writer.Byte(Format);
        VersionVectorCodec.Write(writer, Seen);
        writer.Timestamp(Newest);
        writer.UInt32(KeyHash);
        writer.UInt32(Crc32C.Compute(writer.Written));
        return writer.ToArray();
    }

    /// <summary>Decodes a context.</summary>
    /// <param name="bytes">The encoded context. If it is empty, the result is <see cref="None"/>.</param>
    /// <param name="key">The key to be written with the context.</param>
    /// <param name="problem">Why the result is false; otherwise empty.</param>
    public static bool TryDecode(
        ReadOnlyMemory<byte> bytes,
        ReadOnlySpan<byte> key,
        [NotNullWhen(true)] out CausalContext? context,
        out string problem
    )
    {
        context = null;
        problem = "";
        if (bytes.IsEmpty)
        {
            context = None;
            return true;
        }

        if (bytes.Length > EventualLimits.MaxLongContextBytes)
        {
            problem = $"the context has {bytes.Length} bytes; the limit is {EventualLimits.MaxLongContextBytes}";
            return false;
        }

        if (
            bytes.Length < sizeof(uint)
            || System.Buffers.Binary.BinaryPrimitives.ReadUInt32LittleEndian(bytes.Span[^sizeof(uint)..])
                != Crc32C.Compute(bytes.Span[..^sizeof(uint)])
        )
        {
            problem = "the context is damaged; send it exactly as a read returned it";
            return false;
        }

        try
        {
            var reader = new PayloadReader(bytes[..^sizeof(uint)], "causal context");
            reader.Version(Format);
            var seen = VersionVectorCodec.Read(reader);
            var newest = reader.Timestamp();
            var keyHash = reader.UInt32();
            reader.End();
            if (keyHash != HashOf(key))
            {
                problem = "the context belongs to another key";
                return false;
            }

            context = new(seen, newest, keyHash);
            return true;
        }
        catch (InvalidDataException exception)
        {
            problem = exception.Message;
            return false;
        }
    }
}
