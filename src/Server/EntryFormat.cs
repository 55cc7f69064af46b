using System.Text.Json;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Core.Values;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;

namespace GrainDb.Server;

/// <summary>
/// Converts typed values to writes, and results to entries. Both ways copy, because the node shares its memory with all
/// readers. Reads throw <see cref="ValueFormatException"/> for a value of another type.
/// </summary>
internal sealed class EntryFormat<T>(string mediaType, Func<T, byte[]> encode, Func<ReadOnlyMemory<byte>, T> decode)
{
    /// <summary>Name of the keyspace, for errors.</summary>
    private string Keyspace { get; init; } = "";

    /// <summary>For queries; null unless the values are typed JSON.</summary>
    public ValueShape? Shape { get; init; }

    public EntryFormat<T> In(string keyspace) => new(mediaType, encode, decode) { Keyspace = keyspace, Shape = Shape };

    /// <exception cref="GrainDbException">The time to live is out of bounds.</exception>
    public KeyWrite Put(string key, T value, TimeSpan? ttl)
    {
        if (ttl == Ttl.Keep)
            return Put(key, value, ttl: null) with { KeepsExpiry = true };
        var bytes = KeyText.Encode(key);
        if (ttl < KeyLimits.MinTimeToLive || ttl > KeyLimits.MaxTimeToLive)
        {
            var bounds = $"from {KeyLimits.MinTimeToLive.TotalSeconds} s to {KeyLimits.MaxTimeToLive.TotalDays} days";
            var refusal = Failure.NotApplied(ErrorCode.InvalidRequest, $"ttl is {ttl}; it must be {bounds}");
            throw new GrainDbException(NodeAccess.About(refusal, Keyspace, bytes));
        }

        try
        {
            return new(bytes, WriteKind.Put, encode(value), mediaType, WriteCondition.None, ttl);
        }
        catch (NotSupportedException refusal)
        {
            throw ValueJson.CannotStore(ErrorText.Quote(bytes), refusal);
        }
    }

    /// <summary>Only for the released methods, which refuse a time to live as a wrong argument.</summary>
    public KeyWrite PutAsReleased(string key, T value, TimeSpan? ttl)
    {
        try
        {
            return Put(key, value, ttl);
        }
        catch (GrainDbException refusal)
        {
            throw new ArgumentOutOfRangeException(nameof(ttl), ttl, refusal.Message);
        }
    }

    public LocalEntry<T>? Read(string key, ReadResult result) =>
        result.Found
            ? new(
                key,
                Decode(key, result.Value),
                result.Version,
                result.ExpiresAt.GetValueOrDefault(),
                result.LeaseDigest
            )
            : null;

    public LocalEntry<T> Read(ScanItem row)
    {
        var key = KeyText.Decode(row.Key);
        return new(key, Decode(key, row.Value), row.Version, row.ExpiresAt, row.LeaseDigest);
    }

    /// <summary>Only for the released methods, which throw <see cref="JsonException"/> instead.</summary>
    public LocalEntry<T>? ReadAsReleased(string key, ReadResult result)
    {
        try
        {
            return Read(key, result);
        }
        catch (ValueFormatException exception)
        {
            throw ValueJson.AsReleased(exception);
        }
    }

    /// <inheritdoc cref="ReadAsReleased(string, ReadResult)"/>
    public LocalEntry<T> ReadAsReleased(ScanItem row)
    {
        try
        {
            return Read(row);
        }
        catch (ValueFormatException exception)
        {
            throw ValueJson.AsReleased(exception);
        }
    }

    /// <exception cref="ValueFormatException">The value has another type.</exception>
    public T Decode(string key, ReadOnlyMemory<byte> stored)
    {
        try
        {
            return decode(stored);
        }
        catch (JsonException cause)
        {
            var message = ValueJson.HasOtherType(ErrorText.Quote(KeyText.Encode(key)), typeof(T), cause);
            throw new ValueFormatException(key, message, cause);
        }
        catch (NotSupportedException refusal)
        {
            throw ValueJson.CannotRead(ErrorText.Quote(KeyText.Encode(key)), typeof(T), refusal);
        }
    }
}
