using System.Buffers.Text;
using System.Runtime.Serialization;
using System.Text;
using GrainDb.Client.Http;
using GrainDb.Shared;

namespace GrainDb.Client;

/// <summary>A key: 1 to 4 096 bytes, usually text. A string converts by itself.</summary>
/// <remarks>Its JSON is an object with the bytes in base64. <see cref="KeyTextConverter"/> writes a string.</remarks>
[DataContract]
public readonly struct Key : IEquatable<Key>
{
    /// <summary>
    /// Refuses half of a surrogate pair. Replaced by another character, different texts would become one key.
    /// </summary>
    private static readonly UTF8Encoding Strict = new(
        encoderShouldEmitUTF8Identifier: false,
        throwOnInvalidBytes: true
    );

    /// <summary>A key of any bytes.</summary>
    /// <param name="bytes">The bytes. Do not change them afterwards.</param>
    public Key(ReadOnlyMemory<byte> bytes) => Bytes = bytes;

    /// <summary>A key from a string, as UTF-8.</summary>
    /// <param name="text">The string.</param>
    /// <exception cref="ArgumentException">The string has half of a surrogate pair.</exception>
    public Key(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        Bytes = Strict.GetBytes(text);
    }

    /// <summary>The bytes. A serializer stores a key as this member, and sets it when it reads one.</summary>
    public ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>
    /// For Newtonsoft.Json, which writes only the length of <see cref="Bytes"/>. States have that under the name Bytes,
    /// so this needs another. System.Text.Json ignores data contracts.
    /// </summary>
    [DataMember]
    private string Base64
    {
        get => Convert.ToBase64String(Bytes.Span);
        init => Bytes = Convert.FromBase64String(value);
    }

    /// <summary>The same as <see cref="Key(string)"/>.</summary>
    /// <param name="text">The string.</param>
    public static implicit operator Key(string text) => new(text);

    /// <summary>Whether two keys have the same bytes.</summary>
    /// <param name="left">One.</param>
    /// <param name="right">The other.</param>
    public static bool operator ==(Key left, Key right) => left.Equals(right);

    /// <summary>Whether two keys differ.</summary>
    /// <param name="left">One.</param>
    /// <param name="right">The other.</param>
    public static bool operator !=(Key left, Key right) => !left.Equals(right);

    /// <inheritdoc/>
    public bool Equals(Key other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is Key other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Bytes.Span);
        return hash.ToHashCode();
    }

    /// <summary>The key as a string. Bytes that are not UTF-8 become replacement characters.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>Returns the path of the key below a route, such as <c>/v1/kv</c>.</summary>
    internal string PathBelow(string route, string keyspace)
    {
        var path = $"{route}/{UrlPath.Segment(keyspace)}";
        return UrlPath.Keeps(Bytes.Span) ? $"{path}/{Uri.EscapeDataString(ToString())}" : $"{path}?key64={ToBase64()}";
    }

    /// <summary>The key for a message.</summary>
    internal string Quoted => ErrorText.Quote(Bytes.Span);

    internal Key Copy() => new(Bytes.ToArray());

    internal string ToBase64() => Base64Url.EncodeToString(Bytes.Span);
}
