using System.Buffers.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using GrainDb.Client.Core;
using GrainDb.Shared;

namespace GrainDb.Client.Http;

/// <summary>
/// Finds the key of an error in its request. Servers name only keys that the caller cannot know, or a position in the
/// body. Reading the request covers every call, and costs a success nothing.
/// </summary>
internal static partial class RequestKeys
{
    private static readonly string[] Lists = ["checks", "reads", "writes"];

    [GeneratedRegex(
        "^/v1/(kv|history|crdt|txn/[^/]+/kv)/(?<keyspace>[^/?]+)(/(?<key>[^?]+)|[?]key64=(?<key64>[^&]*))",
        RegexOptions.ExplicitCapture,
        Timeout.Infinite
    )]
    private static partial Regex KeyPath { get; }

    [GeneratedRegex(
        @"^(The JSON body is wrong at )?\$\.(?<list>checks|reads|writes)\[(?<index>[0-9]{1,9})\]",
        RegexOptions.ExplicitCapture,
        Timeout.Infinite
    )]
    private static partial Regex Position { get; }

    /// <summary>Adds the key, if the failure is about one and has none.</summary>
    public static Failure AddTo(Failure failure, Call call)
    {
        // Callers turn a missing key into a result.
        if (failure.Keys.Count > 0 || failure.Code == Failure.KeyNotFound || !ErrorText.IsAboutKey(failure.Code))
            return failure;
        var found = call
            is ({ Path: "/v1/transact" } or { IsInTransaction: true, IsWrite: true })
                and { Body: { } body }
            ? InBody(body, failure.Detail)
            : InPath(call.Path);
        return found is { } key ? failure with { Keys = [key] } : failure;
    }

    private static QualifiedKey? InPath(string path)
    {
        if (KeyPath.Match(path) is not { Success: true, Groups: var parts })
            return null;
        var key = parts["key"].Success
            ? new Key(Uri.UnescapeDataString(parts["key"].Value))
            : new Key(Base64Url.DecodeFromChars(parts["key64"].ValueSpan));
        return new(Uri.UnescapeDataString(parts["keyspace"].Value), key);
    }

    private static QualifiedKey? InBody(ReadOnlyMemory<byte> body, string detail)
    {
        try
        {
            var request = JsonElement.Parse(body.Span);
            if (Position.Match(detail) is { Success: true, Groups: var place })
                return KeyOf(request.GetProperty(place["list"].Value)[int.Parse(place["index"].ValueSpan)]);
            var keys = Lists
                .Select(name => Member(request, name, JsonValueKind.Array))
                .SelectMany(list => list?.EnumerateArray().Select(KeyOf) ?? []);
            return keys.Distinct().Take(2).ToList() is [var only] ? only : null;
        }
        catch (Exception exception)
            when (exception
                    is JsonException
                        or FormatException
                        or InvalidOperationException
                        or KeyNotFoundException
                        or IndexOutOfRangeException
            )
        {
            return null; // the command sends documents as people wrote them
        }
    }

    private static QualifiedKey? KeyOf(JsonElement step)
    {
        var operand = Member(step, "put", JsonValueKind.Object)
            ?? Member(step, "delete", JsonValueKind.Object)
            ?? Member(step, "increment", JsonValueKind.Object)
            ?? step;
        return (Text("keyspace"), Text("key"), Text("key64")) switch
        {
            ({ } keyspace, { } key, _) => new(keyspace, key),
            ({ } keyspace, _, { } key64) => new(keyspace, new Key(Base64Url.DecodeFromChars(key64))),
            _ => null,
        };

        string? Text(string name) => Member(operand, name, JsonValueKind.String)?.GetString();
    }

    private static JsonElement? Member(JsonElement parent, string name, JsonValueKind kind) =>
        parent.TryGetProperty(name, out var member) && member.ValueKind == kind ? member : null;
}
