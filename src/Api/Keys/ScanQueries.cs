using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

internal static class ScanQueries
{
    public const string CursorParameter = "cursor";

    public static readonly string[] Bounds = ["prefix", "prefix64", "start", "start64", "end", "end64"];

    public static readonly string[] Parameters =
    [
        .. Bounds,
        "limit",
        "reverse",
        "keysOnly",
        ExactValues.Parameter,
        CursorParameter,
    ];

    /// <summary>Parses the query without its cursor.</summary>
    public static ScanQuery Read(QueryParameters parameters, Timestamp asOf) =>
        Of(
            parameters.Bytes("prefix", "prefix64"),
            parameters.Bytes("start", "start64"),
            parameters.Bytes("end", "end64")
        ) with
        {
            AsOf = asOf,
            Limit = parameters.Integer("limit", KeyLimits.DefaultScanLimit, 1, KeyLimits.MaxScanLimit),
            Reverse = parameters.Flag("reverse"),
            KeysOnly = parameters.Flag("keysOnly"),
        };

    /// <summary>The first page of the keys with a prefix, or between bounds.</summary>
    public static ScanQuery Of(byte[]? prefix, byte[]? start, byte[]? end)
    {
        if (prefix is not null && (start is not null || end is not null))
            throw BadInput.Request("prefix cannot be combined with start or end.");
        // No key lies below an empty end, so treat it as no end.
        if (end is { Length: 0 })
            end = null;
        if (start is not null && end is not null && start.AsSpan().SequenceCompareTo(end) >= 0)
            throw BadInput.Request(
                "start must be below end. start is the first key of the interval, end the first key after it."
            );

        return new ScanQuery(
            prefix ?? start ?? [],
            prefix is not null ? ScanQuery.EndOfPrefix(prefix) : EndOf(end),
            AsOf: Timestamp.Zero,
            KeyLimits.DefaultScanLimit,
            Reverse: false,
            KeysOnly: false,
            ResumeKey: null
        );
    }

    // A conditional expression would convert a null array to an empty memory, which is an end below every key.
    private static ReadOnlyMemory<byte>? EndOf(byte[]? end)
    {
        if (end is null)
            return null;
        return end;
    }
}
