using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Filters;

/// <summary>A part of a query's JSON with its place, which every refusal names.</summary>
internal readonly record struct QueryPart(JsonElement Json, string Place)
{
    private const int ShownCharacters = 64;

    public ReadOnlySpan<byte> Raw => JsonMarshal.GetRawUtf8Value(Json);

    /// <summary>The property <c>Name</c> would throw for half of a surrogate pair.</summary>
    public static byte[] QuotedNameOf(JsonProperty member) =>
        [(byte)'"', .. JsonMarshal.GetRawUtf8PropertyName(member), (byte)'"'];

    public string AsText() =>
        Json.ValueKind == JsonValueKind.String
            ? Encoding.UTF8.GetString(JsonWalk.Text(Raw))
            : throw Wrong("must be a string");

    public bool AsFlag() =>
        Json.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? Json.GetBoolean()
            : throw Wrong("must be true or false");

    public QueryPart[] AsList(int most)
    {
        if (Json.ValueKind != JsonValueKind.Array)
            throw Wrong("must be an array");
        if (Json.GetArrayLength() > most)
            throw Wrong($"has {Json.GetArrayLength()} elements; the limit is {most}");
        var place = Place;
        return [.. Json.EnumerateArray().Select((element, index) => new QueryPart(element, $"{place}[{index}]"))];
    }

    public Dictionary<string, QueryPart> AsObject(string[] known)
    {
        if (Json.ValueKind != JsonValueKind.Object)
            throw Wrong("must be an object");
        var members = new Dictionary<string, QueryPart>(StringComparer.Ordinal);
        foreach (var member in Json.EnumerateObject())
        {
            var name = Encoding.UTF8.GetString(JsonWalk.Text(QuotedNameOf(member)));
            if (Array.IndexOf(known, name) < 0)
            {
                var shown = string.Concat(name.EnumerateRunes().Take(ShownCharacters));
                throw Wrong($"has the unknown member '{shown}'; it can have {string.Join(", ", known)}");
            }

            if (!members.TryAdd(name, new(member.Value, $"{Place}.{name}")))
                throw Wrong($"has {name} twice");
        }

        return members;
    }

    public GrainDbException Wrong(string problem) =>
        new(Failure.NotApplied(ErrorCode.InvalidRequest, $"{Place} {problem}."));
}
