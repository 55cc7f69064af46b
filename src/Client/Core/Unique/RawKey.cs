using System.Text;
using GrainDb.Shared;

namespace GrainDb.Client.Core.Unique;

/// <summary>A key with its keyspace. Two are equal if they have the same bytes.</summary>
internal readonly record struct RawKey(string Keyspace, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>Bytes that are not UTF-8 become replacement characters.</summary>
    public string Text => Encoding.UTF8.GetString(Bytes.Span);

    public bool Equals(RawKey other) => Keyspace == other.Keyspace && Bytes.Span.SequenceEqual(other.Bytes.Span);

    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.Add(Keyspace);
        hash.AddBytes(Bytes.Span);
        return hash.ToHashCode();
    }

    public bool StartsWith(RawKey prefix) => Keyspace == prefix.Keyspace && Bytes.Span.StartsWith(prefix.Bytes.Span);

    public override string ToString() => ErrorText.Name(Keyspace, Bytes.Span);
}

/// <summary>A value as it is stored.</summary>
internal sealed record RawValue(ReadOnlyMemory<byte> Bytes, string MediaType)
{
    /// <summary>Of a reservation that is to be written: the rule that must be verified for it; null for none.</summary>
    public string? UniqueRule { get; init; }
}

/// <summary>What a read found under a key that exists.</summary>
internal sealed record RawRow(RawValue Value, string Version, bool Expires);
