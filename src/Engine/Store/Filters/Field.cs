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
/// <param name="type">Which other spellings it converts.</param>
internal sealed class Field(
    FieldPath path,
    Reading reading,
    byte[] fallback,
    byte[][]? fallbacks,
    MemberType type = MemberType.None
)
{
    private const int CountDigits = 10;

    public FieldPath Path => path;

    public Reading Reading => reading;

    public MemberType Type => type;

    /// <summary>Whether it can read a value otherwise than release 0.7.0 does.</summary>
    public bool IsLenient => type != MemberType.None || path.HasGuidKeys;

    public bool FollowsRefs => path.Dialect.HasFlag(Dialect.FollowsRefs);

    public bool HasDefault => fallback is not [] || fallbacks is not null || path.Unset is not [];

    /// <summary>Each way in which a document can lack its value.</summary>
    public IEnumerable<Gap> Gaps =>
        Enumerable
            .Range(0, path.Length + 1)
            .Select(step => new Gap(step, Stored: null))
            .Concat(path.Unset.SelectMany((scalars, step) => scalars.Select(each => new Gap(step, each))));

    public Field In(Dialect dialect, Reading other) => new(path.In(dialect), other, fallback, fallbacks);

    /// <summary>Whether a type applies to a reading. The other readings are those of texts and counts.</summary>
    public static bool Fits(MemberType type, Reading reading) =>
        reading == (type == MemberType.Time ? Reading.Time : Reading.Value);

    public Field WithType(MemberType other) => new(path, reading, fallback, fallbacks, other);

    /// <summary>The same field, as lenient as another one.</summary>
    public Field WithTypeOf(Field other) =>
        new(other.Path.HasGuidKeys ? path.WithGuidKeys ?? path : path, reading, fallback, fallbacks, other.Type);

    /// <summary>The lenient forms of this field that may read a document otherwise. Mostly there are none.</summary>
    public Field[] TypedReadingsOf(Document document)
    {
        var readings = ConvertingFields(document);
        if (path.WithGuidKeys is not { } caseless)
            return readings;
        var other = new Field(caseless, reading, fallback, fallbacks);
        return [.. readings, other, .. other.ConvertingFields(document)];
    }

    /// <summary>Returns a bit for each type that converts a value.</summary>
    public int ConvertingTypes(Finding found)
    {
        var json = StoredValueOf(found);
        var types = 0;
        foreach (var each in Spellings.MayConvert(json) ? Spellings.Types : [])
            types |= Fits(each, reading) && !Spellings.Convert(json, each).IsEmpty ? 1 << (int)each : 0;
        return types;
    }

    /// <summary>Whether both read the same of every document that has the value.</summary>
    public bool ReadsLike(Field other) => (reading, type) == (other.Reading, other.Type) && path.IsSameAs(other.Path);

    /// <summary>The JSON that was found, or that stands for it, in the usual spelling of its type.</summary>
    public ReadOnlySpan<byte> ValueOf(Finding found) => Spellings.Normalize(StoredValueOf(found), type);

    /// <summary>
    /// A length at which no key is cut. A small letter can have three bytes where its capital has two.
    /// </summary>
    public int WholeLength(Finding found) => (StoredValueOf(found).Length * 3 / 2) + Spellings.MaxGrowth;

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

    /// <summary>The sort key of a document, which is not cut.</summary>
    public byte[] WholeKeyOf(Document document) =>
        SortKey.Of(ValueOf(path.Find(document, document.Root)), reading, int.MaxValue);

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

    private ReadOnlySpan<byte> StoredValueOf(Finding found) =>
        !found.Json.IsEmpty ? found.Json
        : !path.Dialect.HasFlag(Dialect.Typed) ? fallback
        : found.Gap >= (fallbacks?.Length ?? path.Length) ? []
        : fallbacks?[found.Gap] ?? fallback;

    /// <summary>This field with each type that converts its value, or one of its elements.</summary>
    private Field[] ConvertingFields(Document document)
    {
        if (reading is not (Reading.Value or Reading.Time))
            return [];
        var found = path.Find(document, document.Root);
        var types = path.HasStar ? 0 : ConvertingTypes(found);
        var array = path.HasStar ? path.ListOf(found.Json) : [];
        for (var at = 0; JsonWalk.TryNextElement(array, ref at, out var element); )
            types |= ConvertingTypes(path.FindIn(document, element));
        return types == 0 ? [] : WithEach(types);
    }

    private Field[] WithEach(int types) =>
        [.. Spellings.Types.Where(each => (types & (1 << (int)each)) != 0).Select(WithType)];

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
