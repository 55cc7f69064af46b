using System.Text;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Wire;

/// <summary>The bodies that create and change a keyspace.</summary>
internal static class KeyspaceRequest
{
    /// <param name="policy">The conflict policy of an eventual keyspace; null for a strong one.</param>
    /// <param name="regions">
    /// Its regions. The first one is the home of a strong keyspace, and the others have readers.
    /// </param>
    /// <param name="retention">Of a strong keyspace; null for the default.</param>
    public static byte[] Write(string? policy, IReadOnlyList<string> regions, TimeSpan? retention = null)
    {
        JsonObject body = policy is null ? [] : new() { ["family"] = "eventual", ["conflict"] = policy };
        if (retention is { } kept)
            body["retention"] = $"{(long)kept.TotalMilliseconds}ms";
        if (regions.Count > 0)
            body["regions"] = policy is null
                ? new JsonObject { ["home"] = regions[0], ["readers"] = List(regions.Skip(1)) }
                : List(regions);
        return Encoding.UTF8.GetBytes(body.ToJsonString());
    }

    /// <summary>The body that replaces a keyspace's split keys. The server wants them sorted and distinct.</summary>
    public static byte[] WriteSplitKeys(IEnumerable<Key> keys)
    {
        List<Key> sorted = [.. keys.Distinct()];
        sorted.Sort((left, right) => left.Bytes.Span.SequenceCompareTo(right.Bytes.Span));
        var list = new JsonArray([.. sorted.Select(key => new JsonObject { ["key64"] = key.ToBase64() })]);
        return Encoding.UTF8.GetBytes(new JsonObject { ["splitKeys"] = list }.ToJsonString());
    }

    /// <summary>The conflict policy of a kind; null for a strong keyspace.</summary>
    public static string? PolicyOf(KeyspaceKind kind) =>
        kind switch
        {
            KeyspaceKind.Strong => null,
            KeyspaceKind.Siblings => "siblings",
            KeyspaceKind.LastWriterWins => "lww",
            KeyspaceKind.Counters => "crdt:counter",
            KeyspaceKind.Sets => "crdt:orset",
            KeyspaceKind.Maps => "crdt:lwwmap",
            KeyspaceKind.Registers => "crdt:register",
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };

    public static KeyspaceKind KindOf(string? policy) =>
        Enum.GetValues<KeyspaceKind>().First(kind => PolicyOf(kind) == policy);

    private static JsonArray List(IEnumerable<string> names) => new([.. names.Select(name => JsonValue.Create(name))]);
}
