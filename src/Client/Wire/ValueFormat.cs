using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Members;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Wire;

/// <summary>Turns the values of a keyspace into bytes, and back.</summary>
internal abstract class ValueFormat<T>
{
    /// <summary>See <see cref="ReadView.KeepsBytes"/>.</summary>
    public abstract bool KeepsBytes { get; }

    /// <summary>For queries; null unless the values are typed JSON.</summary>
    public virtual ValueShape? Shape => null;

    /// <summary>For updates; null unless the values are typed JSON.</summary>
    public virtual MemberContract? Contract => null;

    /// <summary>Returns the value as bytes with their media type.</summary>
    public abstract Blob Write(T value);

    public abstract T Read(Blob stored);

    /// <exception cref="NotSupportedException">The value would not come back. The message names the key.</exception>
    public Blob Write(Key key, T value)
    {
        try
        {
            return Write(value);
        }
        catch (NotSupportedException refusal)
        {
            throw ValueJson.CannotStore(key.Quoted, refusal);
        }
    }

    /// <summary>Returns the new value of an update, with the stored members that the type does not know.</summary>
    /// <inheritdoc cref="UnknownMembers.Carry" path="/exception"/>
    public Blob KeepUnknown(Key key, Blob written, Blob stored, bool isSibling = false)
    {
        try
        {
            return Contract is { } contract
                ? written with
                {
                    Bytes = UnknownMembers.Carry(stored.Bytes, written.Bytes, contract, isSibling),
                }
                : written;
        }
        catch (NotSupportedException refusal)
        {
            throw ValueJson.CannotStore(key.Quoted, refusal);
        }
    }

    /// <exception cref="ValueFormatException">The value has another type.</exception>
    public T Read(Key key, Blob stored, string? cursor = null)
    {
        try
        {
            return Read(stored);
        }
        catch (JsonException cause)
        {
            throw new ValueFormatException(key, typeof(T), cursor, cause);
        }
        catch (NotSupportedException refusal)
        {
            throw ValueJson.CannotRead(key.Quoted, typeof(T), refusal);
        }
    }

    /// <inheritdoc cref="Read(Key, Blob, string)"/>
    public Entry<T> ToEntry(StoredRow row) =>
        new(row.Key, Read(row.Key, row.Value), row.Version, row.ExpiresAt) { LeaseDigest = row.LeaseDigest };

    /// <inheritdoc cref="Read(Key, Blob, string)"/>
    public Entry<T>? ToEntry(StoredRow? row) => row is { } found ? ToEntry(found) : null;
}

/// <summary>Values that are bytes already.</summary>
internal sealed class BlobFormat : ValueFormat<Blob>
{
    public static BlobFormat Instance { get; } = new();

    public override bool KeepsBytes => true;

    /// <summary>
    /// Copies the bytes, because the caller may fill its buffer again before the write is sent. Refuses a media type
    /// that no header could carry, so that both hosts throw the same.
    /// </summary>
    public override Blob Write(Blob value) =>
        value.MediaType.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? throw new ArgumentException("The media type has characters other than printable ASCII.", nameof(value))
            : value with
            {
                Bytes = value.Bytes.ToArray(),
            };

    public override Blob Read(Blob stored) => stored;
}

/// <summary>Values as JSON.</summary>
internal sealed class JsonFormat<T>(JsonTypeInfo<T> type) : ValueFormat<T>
{
    public override bool KeepsBytes => false;

    public override ValueShape Shape => SystemJsonShape.Of(type);

    public override MemberContract Contract => field ??= SystemJsonContract.Of(type);

    public override Blob Write(T value) => new(ValueJson.Write(value, type), "application/json");

    public override T Read(Blob stored) => ValueJson.Read(stored.Bytes.Span, type);
}
