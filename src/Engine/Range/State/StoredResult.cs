using System.IO.Hashing;
using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// What is remembered of a request with an idempotency key. A busy range has millions, so it takes 64 bytes, and an
/// object only if it has a routing key or an answer.
/// </summary>
internal readonly struct StoredResult
{
    /// <summary>The record, its entry in the index, and the index's free places.</summary>
    private const int FixedBytes = 112;

    private const int ArrayBytes = 24;

    private readonly byte[] _data;
    private readonly ushort _routingKeyLength;

    public StoredResult(ReadOnlySpan<byte> routingKey, ReadOnlySpan<byte> answer)
    {
        _data = routingKey.IsEmpty && answer.IsEmpty ? Array.Empty<byte>() : [.. routingKey, .. answer];
        _routingKeyLength = checked((ushort)routingKey.Length);
    }

    /// <summary>The hash of the idempotency key (<see cref="HashOf"/>).</summary>
    public UInt128 Key { get; init; }

    public UInt128 RequestHash { get; init; }

    /// <summary>The commit timestamp.</summary>
    public Timestamp Version { get; init; }

    /// <summary>The end of the guarantee.</summary>
    public Timestamp Until { get; init; }

    public uint Scope { get; init; }

    /// <summary>Whether the first key had a live version before.</summary>
    public bool Existed { get; init; }

    /// <summary>Whether the answer is kept beside the record, where it may be dropped.</summary>
    public bool HasLargeAnswer { get; init; }

    /// <summary>The key whose range gets a repetition; empty if the record goes to both parts of a split.</summary>
    public ReadOnlyMemory<byte> RoutingKey => _data.AsMemory(0, _routingKeyLength);

    /// <summary>The answer, unless it is large.</summary>
    public ReadOnlyMemory<byte> Answer => _data.AsMemory(_routingKeyLength);

    /// <summary>Its memory without a large answer. Replicas decide by it, so it is the same on every machine.</summary>
    public long Bytes => FixedBytes + (_data.Length == 0 ? 0 : ArrayBytes + _data.Length);

    /// <summary>Returns the XxHash128 of an idempotency key. Checkpoints have it, so it must never change.</summary>
    public static UInt128 HashOf(string key)
    {
        var bytes =
            key.Length <= TransactionLimits.MaxIdempotencyKeyLength
                ? stackalloc byte[key.Length]
                : new byte[key.Length];
        return XxHash128.HashToUInt128(bytes[..Encoding.ASCII.GetBytes(key, bytes)]);
    }
}

/// <summary>What a repeated request finds.</summary>
/// <param name="RequestHash">The hash of the request that took effect.</param>
/// <param name="Record">Its result.</param>
internal readonly record struct FoundResult(UInt128 RequestHash, IdempotencyRecord Record)
{
    /// <summary>Its terms, with the guarantee counted from the commit; null if it has no guarantee now.</summary>
    public IdempotencyTerms? Terms { get; init; }
}
