using System.Text.Json;

namespace GrainDb.Engine.Filters;

/// <summary>What a condition, an order or an index reads of a document.</summary>
/// <param name="path">Its place.</param>
/// <param name="isTime">Whether it reads times.</param>
/// <param name="fallback">The JSON that stands for a missing value; empty for null.</param>
internal sealed class Field(FieldPath path, bool isTime, byte[] fallback)
{
    private readonly byte[] _missing = SortKey.Of(fallback, isTime, int.MaxValue);

    public FieldPath Path => path;

    public bool IsTime => isTime;

    /// <summary>Whether both read the same of every document.</summary>
    public bool IsSameAs(Field other) =>
        path.Text == other.Path.Text && isTime == other.IsTime && _missing.SequenceEqual(other._missing);

    /// <summary>Writes the <see cref="SortKey"/> of what the path has found, and returns its length.</summary>
    public int WriteKey(ReadOnlySpan<byte> found, int maxLength, Span<byte> key) =>
        SortKey.Write(found.IsEmpty ? fallback : found, isTime, maxLength, key);

    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("path", path.Text);
        if (isTime)
            json.WriteString("as", "time");
        if (fallback is [(byte)'"', ..])
            json.WriteString("default", JsonWalk.Text(fallback));
        else if (fallback is not [])
        {
            json.WritePropertyName("default");
            json.WriteRawValue(fallback);
        }

        json.WriteEndObject();
    }
}

/// <summary>The order of a query.</summary>
internal sealed record Ordering(Field Field, bool IsDescending);
