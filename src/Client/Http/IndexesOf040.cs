using System.Text;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Http;

/// <summary>
/// Creates an index of translated fields also at a node of 0.4.0. That refuses <c>read</c>, and takes an index with
/// other defaults for another one. An application declares its indexes at each start, so neither may stop it.
/// </summary>
internal static class IndexesOf040
{
    public static async Task<Answer> PutAsync(byte[] definition, Func<byte[], Task<Answer>> put, Func<Task<Answer>> get)
    {
        var answer = await put(definition);
        var index = JsonNode.Parse(definition)!;
        var fields = index["fields"]!.AsArray();
        if (answer.Failure is { Code: Failure.InvalidRequest } && fields.Any(field => field!["read"] is not null))
        {
            foreach (var field in fields)
                RemoveRead(field!.AsObject());
            answer = await PutChangedAsync();
        }

        if (answer.Failure is not { Code: "index_exists" } || await get() is not { Failure: null } existing)
            return answer;
        var stored = JsonNode.Parse(existing.Body.Span)!["fields"]!.AsArray();
        if (!stored.Select(PlaceOf).SequenceEqual(fields.Select(PlaceOf)))
            return answer;

        // The node still compares the prefix and the suffix.
        index["fields"] = stored.DeepClone();
        return await PutChangedAsync();

        Task<Answer> PutChangedAsync() => put(Encoding.UTF8.GetBytes(index.ToJsonString()));
    }

    /// <summary>Keeps the default of the last step, as a later node does beside one of 0.4.0.</summary>
    private static void RemoveRead(JsonObject field)
    {
        if (field["read"]?["defaults"] is JsonArray and [.., { } last])
            field["default"] = last.DeepClone();
        field.Remove("read");
    }

    private static (string? Path, string? Reading) PlaceOf(JsonNode? field) =>
        (((string?)field!["path"])?.Replace(".$values[*]", "[*]", StringComparison.Ordinal), (string?)field["as"]);
}
