using System.Buffers.Text;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Cli.Printing;
using GrainDb.Client;

namespace GrainDb.Cli.Data;

/// <summary>A key with what is known about it. As JSON it has the members that the API's rows have.</summary>
internal sealed record Row(Key Key, Blob? Value, DateTimeOffset? ExpiresAt, string? Version = null)
{
    public bool IsDeleted { get; init; }

    /// <summary>Whether this is the result of a delete, which also says if nothing was deleted.</summary>
    public bool IsOfDelete { get; init; }

    /// <summary>In a history: the time of the commit.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>In a watch: whether the key was deleted because it expired.</summary>
    public bool IsExpired { get; init; }

    /// <summary>In a watch: where to continue.</summary>
    public string? Cursor { get; init; }

    /// <summary>The digest of the lease with which the value was put; null for none.</summary>
    public string? LeaseDigest { get; init; }

    /// <summary>In an export: the concurrent values of a key that has several, and then no value of its own.</summary>
    public IReadOnlyList<Row>? Siblings { get; init; }

    public string ShownExpiry => LeaseDigest is null ? Shown.Time(ExpiresAt) : "with its lease";

    public string ShownValue =>
        Value is { } value ? Values.Preview(value)
        : IsExpired ? "(expired)"
        : "(deleted)";

    /// <param name="output">Gets one line.</param>
    /// <param name="isExact">
    /// Writes JSON as a string if a line cannot hold its white space. Else its line breaks become spaces.
    /// </param>
    public void PrintJson(Output output, bool isExact = false) =>
        output.Json(json =>
        {
            json.WriteStartObject();
            if (Utf8.IsValid(Key.Bytes.Span))
                json.WriteString("key", Key.Bytes.Span);
            else
                json.WriteString("key64", Key.ToBase64());
            if (Value is { } value)
                WriteValue(json, value, isExact);
            if (Siblings is not null)
            {
                json.WritePropertyName("siblings");
                WriteSiblings(json);
            }

            if (IsDeleted || IsOfDelete)
                json.WriteBoolean("deleted", IsDeleted);
            if (IsExpired)
                json.WriteBoolean("expired", value: true);
            if (ExpiresAt is not null)
                json.WriteString("expiresAt", Shown.Time(ExpiresAt));
            if (LeaseDigest is not null)
                json.WriteString("leaseDigest", LeaseDigest);
            if (Version is not null)
                json.WriteString("version", Version);
            if (Time is not null)
                json.WriteString("time", Shown.Time(Time));
            if (Cursor is not null)
                json.WriteString("cursor", Cursor);
            json.WriteEndObject();
        });

    /// <summary>Writes the <see cref="Siblings"/> as an array of exported rows without keys.</summary>
    public void WriteSiblings(Utf8JsonWriter json)
    {
        json.WriteStartArray();
        foreach (var sibling in Siblings!)
        {
            json.WriteStartObject();
            WriteValue(json, sibling.Value!.Value, isExact: true);
            if (sibling.ExpiresAt is not null)
                json.WriteString("expiresAt", Shown.Time(sibling.ExpiresAt));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteValue(Utf8JsonWriter json, Blob value, bool isExact)
    {
        var bytes = value.Bytes.Span;
        var fitsLine = !bytes.ContainsAny("\r\n"u8) && bytes.Trim(" \t"u8).Length == bytes.Length;
        if (!Utf8.IsValid(bytes))
        {
            json.WriteString("value64", Base64Url.EncodeToString(bytes));
        }
        else if ((fitsLine || !isExact) && Values.IsJson(value))
        {
            json.WritePropertyName("json");
            json.WriteRawValue(Values.OnOneLine(bytes), skipInputValidation: true);
        }
        else
        {
            json.WriteString("value", bytes);
        }

        json.WriteString("contentType", value.MediaType);
    }
}
