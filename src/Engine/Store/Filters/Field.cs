using System.Globalization;
using System.Text.Json;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>What a condition, an order, a group, a sum or an index reads of a document.</summary>
/// <param name="path">Its place.</param>
/// <param name="reading">What it makes of the value there.</param>
/// <param name="fallback">The JSON that stands for a missing value; empty for null.</param>
/// <param name="fallbacks">
/// In a typed dialect, the same for each step that can be missing; null for one for all.
/// </param>
internal sealed class Field(FieldPath path, Reading reading, byte[] fallback, byte[][]? fallbacks)
{
    private const int CountDigits = 10;

    public FieldPath Path => path;

    public Reading Reading => reading;

    public bool FollowsRefs => path.Dialect.HasFlag(Dialect.FollowsRefs);

    public bool HasDefault => fallback is not [] || fallbacks is not null || path.Unset is not [];

    /// <summary>Each way in which a document can lack its value.</summary>
    public IEnumerable<Gap> Gaps =>
        Enumerable
            .Range(0, path.Length + 1)
            .Select(step => new Gap(step, Stored: null))
            .Concat(path.Unset.SelectMany((scalars, step) => scalars.Select(each => new Gap(step, each))));

    public Field In(Dialect dialect, Reading other) => new(path.In(dialect), other, fallback, fallbacks);

    /// <summary>Whether both read the same of every document that has the value.</summary>
    public bool ReadsLike(Field other) => reading == other.Reading && path.IsSameAs(other.Path);

    /// <summary>The JSON that was found, or that stands for it.</summary>
    public ReadOnlySpan<byte> ValueOf(Finding found) =>
        !found.Json.IsEmpty ? found.Json
        : !path.Dialect.HasFlag(Dialect.Typed) ? fallback
        : found.Gap >= (fallbacks?.Length ?? path.Length) ? []
        : fallbacks?[found.Gap] ?? fallback;

    /// <summary>
    /// A length at which no key is cut. A small letter can have three bytes where its capital has two.
    /// </summary>
    public int WholeLength(Finding found) => ValueOf(found).Length * 3 / 2;

    /// <summary>Writes the <see cref="SortKey"/> of what the path has found, and returns its length.</summary>
    public int WriteKey(Finding found, int maxLength, Span<byte> key)
    {
        var json = ValueOf(found);
        if (reading == Reading.Count && !found.Json.IsEmpty)
            return WriteCount(json, maxLength, key);
        if (reading == Reading.Time && path.Dialect == Dialect.Of040 && Instants.IsDate(JsonWalk.Text(json)))
            json = [];
        return SortKey.Write(json, reading, maxLength, key);
    }

    /// <summary>The same for a whole document, and as an entry has it.</summary>
    public int WriteEntryKey(Document document, Span<byte> key) =>
        WriteKey(path.Find(document, document.Root), QueryLimits.EntryFieldLength, key);

    /// <summary>The gap can be that of another field, and have a scalar that this one takes as it is.</summary>
    public byte[] KeyOfMissing(Gap gap, int maxLength = QueryLimits.EntryFieldLength)
    {
        var found =
            gap.Stored is null || path.IsUnset(gap.Step, gap.Stored) ? new Finding([], gap.Step)
            : gap.Step == path.Length - 1 && reading != Reading.Count ? new(gap.Stored, path.Length)
            : new([], path.Length);
        return SortKey.Of(ValueOf(found), reading, maxLength);
    }

    /// <summary>The elements of an array, or the members of an object; null for any other value.</summary>
    public int? Count(ReadOnlySpan<byte> json)
    {
        json = path.ListOf(json);
        var count = 0;
        for (var at = 0; JsonWalk.TryNextElement(json, ref at, out _); )
            count++;
        for (var at = 0; JsonWalk.TryNextMember(json, ref at, out var name, out _); )
            count += path.Hides(name) ? 0 : 1;
        return json is [(byte)'[' or (byte)'{', ..] ? count : null;
    }

    /// <summary>Writes it as the field of an index, which has no dialect.</summary>
    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("path", path.Text);
        if (reading != Reading.Value)
            json.WriteString("as", reading.ToString().ToLowerInvariant());
        if (fallback is not [])
        {
            json.WritePropertyName("default");
            WriteScalar(json, fallback);
        }

        if (fallbacks is not null || path.Unset is not [])
            WriteRead(json);
        json.WriteEndObject();
    }

    private void WriteRead(Utf8JsonWriter json)
    {
        json.WriteStartObject("read");
        if (fallbacks is not null)
        {
            json.WritePropertyName("defaults");
            WriteScalars(json, fallbacks);
        }

        if (path.Unset is not [])
        {
            json.WriteStartArray("unset");
            foreach (var each in path.Unset)
                WriteScalars(json, each);
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    private static void WriteScalars(Utf8JsonWriter json, byte[][] scalars)
    {
        json.WriteStartArray();
        foreach (var each in scalars)
            WriteScalar(json, each);
        json.WriteEndArray();
    }

    private static void WriteScalar(Utf8JsonWriter json, byte[] scalar)
    {
        if (scalar[0] == '"')
            json.WriteStringValue(JsonWalk.Text(scalar));
        else
            json.WriteRawValue(scalar);
    }

    private int WriteCount(ReadOnlySpan<byte> json, int maxLength, Span<byte> key)
    {
        Span<byte> digits = stackalloc byte[CountDigits];
        var length = 0;
        if (Count(json) is { } count)
            _ = count.TryFormat(digits, out length, provider: CultureInfo.InvariantCulture);
        return SortKey.Write(digits[..length], Reading.Value, maxLength, key);
    }
}

/// <summary>One way in which a document lacks a value.</summary>
/// <param name="Step">As in <see cref="Finding.Gap"/>.</param>
/// <param name="Stored">The scalar there that counts as missing; null if nothing is there.</param>
internal readonly record struct Gap(int Step, byte[]? Stored);

/// <summary>A field of a query's order.</summary>
internal sealed record Ordering(Field Field, bool IsDescending, Ranks? Ranks)
{
    /// <summary>Writes the <see cref="SortKey"/> by which a document is ordered, and returns its length.</summary>
    public int WriteKey(Document document, Span<byte> key)
    {
        var length = Field.WriteEntryKey(document, key);
        if (Ranks?.Find(key[..length]) is not { } rank)
            return length;
        rank.CopyTo(key);
        return rank.Length;
    }
}
