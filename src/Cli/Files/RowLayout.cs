using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

/// <summary>
/// Makes a row of the fields of a record. It knows the server's fixed limits, so that import can refuse a file before
/// it writes.
/// </summary>
/// <param name="prefix">Goes before every key.</param>
/// <param name="own">Of a user's own table; null if the fields are those of an export.</param>
/// <param name="expiries">Reads <c>expiresAt</c>.</param>
internal sealed partial class RowLayout(Key prefix, OwnColumns? own, ExpiryParser expiries)
{
    private const int MaxKeyBytes = 4096;
    private const int MaxTypeLength = 255;
    private const int MaxDaysToLive = 3650;
    private const int MaxIgnoredNames = 20;

    /// <summary>Padded, so that keys sort as their rows do. The width is the same for a file that grows.</summary>
    private const string RowNumberFormat = "D10";

    private static readonly JsonWriterOptions Readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>The first names of fields that had content and mean nothing here.</summary>
    public HashSet<string> Ignored { get; } = [];

    /// <summary>Whether the user names the columns, and they are not those of an export.</summary>
    public bool IsOwnTable => own is not null;

    /// <summary>Whether no name tells the header from a title or a row.</summary>
    public bool TakesAnyHeader => own is { InHeader: [] };

    public string NeededColumns =>
        own?.InHeader switch
        {
            null => "the columns key and value",
            [] => "a column",
            [var only] when own.NumbersRows => $"the column '{only}'",
            [var only] => $"the column '{only}' and at least one other",
            var all => $"the columns '{string.Join("' and '", all)}'",
        };

    [GeneratedRegex(
        @"\A[-!#$%&'*+.^_`|~0-9A-Za-z]+/[-!#$%&'*+.^_`|~0-9A-Za-z]+ *(?:;[ -~]*)?\z",
        RegexOptions.None,
        Timeout.Infinite
    )]
    private static partial Regex MediaType { get; }

    /// <summary>A line with one cell is no header: a title often is the name of the first column.</summary>
    public bool IsHeader(string[] names)
    {
        var normal = names.Where(name => !string.IsNullOrWhiteSpace(name)).Select(Field.Normalize).ToList();
        return own is null
            ? normal.Exists(name => name is "key" or "key64")
                && normal.Exists(name => name is "value" or "value64" or "json")
            : normal.Count > 1 && own.InHeader.All(name => normal.Contains(Field.Normalize(name)));
    }

    /// <summary>Numbered rows need no column for the key. This counts only if no line is a wider header.</summary>
    public bool IsHeaderOfOneColumn(string[] names) =>
        own is { NumbersRows: true }
        && names.Where(name => !string.IsNullOrWhiteSpace(name)).ToList() is [var only]
        && own.InHeader.All(name => Field.Normalize(name) == Field.Normalize(only));

    /// <summary>The parts <c>a/b</c> and <c>c</c> make the same key as <c>a</c> and <c>b/c</c>.</summary>
    public string? FindPartWithSeparator(List<Field> fields) =>
        own is { Keys.Count: > 1, NumbersRows: false }
            ? own.Keys.Select(name => KeyTextOf(Find(fields, name))).FirstOrDefault(part => part.Contains('/'))
            : null;

    /// <summary>Whether a row has the name that spreadsheets give to their line of sums.</summary>
    public bool LooksLikeTotal(Row row, List<Field> fields)
    {
        var name = own switch
        {
            null => Encoding.UTF8.GetString(row.Key.Bytes.Span[prefix.Bytes.Length..]),
            { Keys: [var first, ..] } => Find(fields, first).Content,
            _ => fields[0].Content,
        };
        return Field.Normalize(name).TrimEnd(':') is "total" or "totals" or "grandtotal" or "sum";
    }

    /// <param name="fields">Of the record.</param>
    /// <param name="json">The whole record as the file has it; null in CSV.</param>
    /// <param name="number">Its place among the rows, from 1.</param>
    public Row ToRow(List<Field> fields, string? json, long number)
    {
        var (key, value, expiresAt) = own is null
            ? ReadExported(fields)
            : (ReadOwnKey(own, fields, number), ReadOwnValue(own, fields, json), null);
        if (prefix.Bytes.Length + key.Length > MaxKeyBytes)
            throw new VerbException(
                $"The key has {prefix.Bytes.Length + key.Length} bytes; the limit is {MaxKeyBytes}."
            );
        if (value.Bytes.Length > Values.MaxBytes)
            throw new VerbException(
                $"The value has {value.Bytes.Length} bytes; no server takes more than {Values.MaxBytes}."
            );
        if (value.MediaType.Length > MaxTypeLength || !MediaType.IsMatch(value.MediaType))
            throw new VerbException(
                $"The content type is '{Shown.Cut(value.MediaType)}'; "
                    + $"it must be like text/plain, with at most {MaxTypeLength} characters."
            );
        if (expiresAt > DateTimeOffset.UtcNow.AddDays(MaxDaysToLive))
            throw new VerbException(
                $"The expiry {Shown.Time(expiresAt)} is more than {MaxDaysToLive} days away. Leave it empty for never."
            );
        return new Row(new Key((byte[])[.. prefix.Bytes.Span, .. key]), value, expiresAt)
        {
            LeaseDigest = IsOwnTable ? null : fields.Find(IsLease)?.Content,
        };
    }

    /// <summary>An export has no such field, but the output of a scan has.</summary>
    private static bool IsLease(Field field) => !field.IsEmpty && Field.Normalize(field.Name) == "leasedigest";

    private static bool HasSiblings(Field field) =>
        !field.IsEmpty && Field.Normalize(field.Name) == "siblings" && field.Content.StartsWith('[');

    /// <summary>Throws as <see cref="ToRow"/> does, and adds nothing to <see cref="Ignored"/>.</summary>
    public void Check(List<Field> fields) => new RowLayout(prefix, own, expiries).ToRow(fields, json: null, number: 1);

    private static byte[] ReadOwnKey(OwnColumns own, List<Field> fields, long number)
    {
        var parts = own.Keys.Select(name =>
            KeyTextOf(Find(fields, name)) is { Length: > 0 } part
                ? part
                : throw new VerbException($"The row has no key: '{name}' is empty or null.")
        );
        if (own.NumbersRows)
            parts = parts.Append(number.ToString(RowNumberFormat, CultureInfo.InvariantCulture));
        return Encoding.UTF8.GetBytes(string.Join('/', parts));
    }

    private static Blob ReadOwnValue(OwnColumns own, List<Field> fields, string? json)
    {
        if (own.Value is not null)
            return ValueOf(Find(fields, own.Value));
        return new Blob(json is null ? ToObject(fields) : Encoding.UTF8.GetBytes(json), Connection.JsonType);
    }

    private static byte[] ToObject(List<Field> cells)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Readable))
        {
            json.WriteStartObject();
            foreach (var cell in cells)
            {
                json.WritePropertyName(cell.Name);
                if (cell.Typed is null)
                    json.WriteStringValue(cell.Text);
                else
                    json.WriteRawValue(cell.Typed);
            }

            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }

    private (byte[] Key, Blob Value, DateTimeOffset? ExpiresAt) ReadExported(List<Field> fields)
    {
        var named = new Dictionary<string, Field>();
        foreach (var field in fields)
        {
            var name = Field.Normalize(field.Name);
            // Scans also give a version, which a new write cannot keep.
            var isKnown =
                name is "key" or "key64" or "value" or "value64" or "json" or "contenttype" or "expiresat" or "version";
            if (isKnown && !named.TryAdd(name, field))
                throw new VerbException($"The row has '{field.Name}' twice.");
            if (!isKnown && !field.IsEmpty && !IsLease(field) && !Ignored.Contains(Shown.Cut(field.Name)))
                Ignored.Add(Ignored.Count < MaxIgnoredNames ? Shown.Cut(field.Name) : "and more");
        }

        var key = Given("key64") is { } key64 ? Values.FromBase64(key64.Content, "key64") : KeyOf(Given("key"));
        if (key.Length == 0)
            throw new VerbException(
                "The row has no key. If another column or member has it, name that with --key-from. "
                    + "If none has, give --number-rows."
            );
        if (Given("key") is { } text && !key.AsSpan().SequenceEqual(KeyOf(text)))
            throw new VerbException("key and key64 name different keys. Keep one.");
        if ((Given("value") ?? Given("value64") ?? Given("json")) is null && fields.Exists(HasSiblings))
            throw new VerbException(
                $"The key '{Shown.Cut(Shown.Key(key))}' has several concurrent values, and import does not choose one. "
                    + "Merge them in their keyspace and export again, or give the row one value."
            );
        var value = (Given("value"), Given("value64"), Given("json")) switch
        {
            ({ } plain, null, null) => ValueOf(plain),
            (null, { } binary, null) => new Blob(Values.FromBase64(binary.Content, "value64"), Values.BinaryType),
            (null, null, { } document) => DocumentOf(document),
            (null, null, null) when named.GetValueOrDefault("json") is { Json: not null } document => DocumentOf(
                document
            ),
            (null, null, null) when named.GetValueOrDefault("value") is { } empty => ValueOf(empty),
            (null, null, null) when named.GetValueOrDefault("value64") is { Text: not null } => new Blob(
                default,
                Values.BinaryType
            ),
            _ => throw new VerbException(
                "The row needs exactly one of value, json and value64. To store the whole row, use --key-from."
            ),
        };
        return (
            key,
            value with
            {
                MediaType = Setting("contenttype") ?? value.MediaType,
            },
            Setting("expiresat") is { } time ? expiries.Parse(time) : null
        );

        Field? Given(string name) => named.GetValueOrDefault(name) is { IsEmpty: false } field ? field : null;
        string? Setting(string name) => Given(name)?.Content.Trim() is { Length: > 0 } content ? content : null;
    }

    private static Field Find(List<Field> fields, string name) =>
        Field.Match(fields, field => field.Name, name) switch
        {
            [var only] => only,
            [] => throw new VerbException(
                $"The row has no '{name}'. It has: {Shown.Cut(string.Join(", ", fields.Select(field => field.Name)))}."
            ),
            _ => throw new VerbException($"The row has '{name}' twice."),
        };

    private static byte[] KeyOf(Field? field) => Encoding.UTF8.GetBytes(KeyTextOf(field));

    private static string KeyTextOf(Field? field) =>
        field switch
        {
            null or { IsEmpty: true } => "",
            { Json: ['{' or '[', ..] } => throw new VerbException(
                $"The key is {Shown.Cut(field.Content)}; it must be a string or a number."
            ),
            _ => field.Content,
        };

    private static Blob ValueOf(Field field) =>
        field.Typed is { } typed
            ? new(Encoding.UTF8.GetBytes(typed), Connection.JsonType)
            : new(Encoding.UTF8.GetBytes(field.Content), field.Text is null ? Connection.JsonType : Values.TextType);

    private static Blob DocumentOf(Field field)
    {
        var value = new Blob(Encoding.UTF8.GetBytes(field.Json ?? field.Content), Connection.JsonType);
        return field.Json is not null || Values.IsJson(value)
            ? value
            : throw new VerbException($"The column json holds '{Shown.Cut(field.Content)}', which is not JSON.");
    }
}
