using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Transactions;

// These records have setters: for `init` the generated JSON code boxes all members into an array of arguments.

/// <summary>The body of <c>POST /v1/transact</c>.</summary>
internal sealed record TransactBody
{
    [Description(
        "snapshot or serializable; by default the strictest defaultIsolation of the transaction's keyspaces. "
            + "Under both, checks and increments still hold at the commit."
    )]
    [ClosedSet(typeof(IsolationLevel))]
    public string? Isolation { get; set; }

    [Description(
        "At most 1000 checks that must all hold, or nothing is written. "
            + "Checks and reads together can have at most 10000 rows."
    )]
    public List<TransactCheckBody?>? Checks { get; set; }

    [Description("At most 1000 reads, from the state before the writes.")]
    public List<TransactReadBody?>? Reads { get; set; }

    [Description(
        "At most 10000 writes of distinct keys with 16 MiB of keys and values. "
            + "Each has exactly one of put, delete and increment."
    )]
    public List<TransactWriteBody?>? Writes { get; set; }

    [Description("The snapshot to read: a timestamp or an RFC 3339 time. Cannot be combined with writes.")]
    public string? AsOf { get; set; }
}

/// <summary>A check: exactly one of version, exists, value, json, value64, atLeast, atMost.</summary>
internal sealed record TransactCheckBody : KeyOperand
{
    [Description("The key must exist with this version.")]
    public string? Version { get; set; }

    [Description("true: the key must exist. false: it must not exist.")]
    public bool? Exists { get; set; }

    [Description("The key must have exactly this value, as a string.")]
    public string? Value { get; set; }

    [Description("The key must have exactly this value, as JSON with the same bytes as here.")]
    public JsonElement Json { get; set; }

    [Description("The key must have exactly this value, as base64 or base64url.")]
    public string? Value64 { get; set; }

    [Description(
        "The key's integer must be at least this. Integers are stored as increments store them. "
            + "An absent key counts as 0. Other values fail the check."
    )]
    public long? AtLeast { get; set; }

    [Description("The key's integer must be at most this.")]
    public long? AtMost { get; set; }
}

/// <summary>A read: of a key, or of the first keys with a prefix.</summary>
internal sealed record TransactReadBody : KeyOperand
{
    [Description("Read the keys that begin with this string, in the keyspace's order. Replaces key. Empty: all keys.")]
    public string? Prefix { get; set; }

    [Description("The prefix as base64url.")]
    public string? Prefix64 { get; set; }

    [Description("With prefix: most rows, 1 to 10000; 100 by default.")]
    public int? Limit { get; set; }
}

/// <summary>A write: exactly one member.</summary>
internal sealed record TransactWriteBody
{
    public TransactPut? Put { get; set; }

    public TransactDelete? Delete { get; set; }

    public TransactIncrement? Increment { get; set; }
}

/// <summary>Stores a value.</summary>
internal sealed record TransactPut : PutOperand
{
    [Description(LeasedPuts.Text)]
    public string? Lease { get; set; }
}

/// <summary>Deletes a key; succeeds also when it is absent.</summary>
internal sealed record TransactDelete : KeyOperand;

/// <summary>
/// Adds to a 64-bit integer, which is stored as UTF-8 decimal text. An absent key counts as 0. Media type and expiry do
/// not change.
/// </summary>
internal sealed record TransactIncrement : KeyOperand
{
    [Description("The amount to add; 1 by default, can be negative.")]
    public long? By { get; set; }

    [Description("Time to live of a new key, 1s to 3650d. An existing key keeps its expiry.")]
    public string? Ttl { get; set; }
}
