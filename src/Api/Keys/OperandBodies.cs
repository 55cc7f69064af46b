using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;

namespace GrainDb.Api.Keys;

/// <summary>The key of an operation in a JSON body: exactly one of key and key64.</summary>
internal abstract record KeyOperand
{
    [Required]
    public string? Keyspace { get; set; }

    [Description("The key as a string.")]
    public string? Key { get; set; }

    [Description("The key as base64url, for arbitrary bytes. Replaces key.")]
    public string? Key64 { get; set; }
}

/// <summary>A value to store: exactly one of value, json and value64.</summary>
internal abstract record PutOperand : KeyOperand
{
    [Description("The value as a string, stored as UTF-8. Give exactly one of value, json and value64.")]
    public string? Value { get; set; }

    [Description("The value as any JSON, stored with the same bytes as here.")]
    public JsonElement Json { get; set; }

    [Description("The value as base64 or base64url.")]
    public string? Value64 { get; set; }

    [Description(
        "Media type. By default text/plain for value, application/json for json, "
            + "and application/octet-stream for value64."
    )]
    public string? ContentType { get; set; }

    [Description("Time to live, like 60s, 15m, 1h or 7d; or keep, for the expiry that a strong key has.")]
    public string? Ttl { get; set; }

    [Description(UniqueNames.Text)]
    public string? Unique { get; set; }
}
