using System.Runtime.Serialization;
using System.Text;

namespace GrainDb.Client;

/// <summary>A value of any bytes, with its media type. Strings and byte arrays convert by themselves.</summary>
/// <param name="Bytes">The bytes. Do not change them afterwards.</param>
/// <param name="MediaType">Such as <c>image/png</c>; at most 255 characters.</param>
[DataContract]
public readonly record struct Blob(ReadOnlyMemory<byte> Bytes, [property: DataMember] string MediaType)
{
    /// <summary>The bytes as a string.</summary>
    [DataMember]
    public string Text => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>For Newtonsoft.Json, as in <see cref="Key"/>.</summary>
    [DataMember]
    private string Base64
    {
        get => Convert.ToBase64String(Bytes.Span);
        init => Bytes = Convert.FromBase64String(value);
    }

    /// <summary>A string, with the media type <c>text/plain</c>, stored as UTF-8.</summary>
    /// <param name="text">The string.</param>
    public static implicit operator Blob(string text) => new(Encoding.UTF8.GetBytes(text), "text/plain; charset=utf-8");

    /// <summary>Bytes of the type <c>application/octet-stream</c>.</summary>
    /// <param name="bytes">The bytes. Do not change them afterwards.</param>
    public static implicit operator Blob(byte[] bytes) => new(bytes, "application/octet-stream");

    /// <summary>Whether two values have the same bytes and media type.</summary>
    /// <param name="other">The other.</param>
    public bool Equals(Blob other) => MediaType == other.MediaType && Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.Add(MediaType);
        hash.AddBytes(Bytes.Span);
        return hash.ToHashCode();
    }

    /// <summary>The same as <see cref="Text"/>.</summary>
    public override string ToString() => Text;
}
