using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Api.Keyspaces;

/// <summary>
/// Reads the member <c>regions</c>: an object for a strong keyspace, a list for an eventual one. The catalog checks
/// what it says.
/// </summary>
internal static class RegionsBinder
{
    /// <returns>Null if the body has no regions.</returns>
    public static KeyspaceRegions? Bind(JsonElement regions)
    {
        try
        {
            return regions.ValueKind switch
            {
                JsonValueKind.Undefined or JsonValueKind.Null => null,
                JsonValueKind.Array => new KeyspaceRegions { Copies = List(regions, "regions", Text) },
                JsonValueKind.Object => BindHomes(regions),
                _ => throw BadInput.Request(
                    "regions must be an object with a home, or in an eventual keyspace a list of regions."
                ),
            };
        }
        catch (InvalidOperationException)
        {
            throw BadInput.Request("regions has a string that is not valid Unicode.");
        }
    }

    /// <summary>Lists the optional members that are missing in regions which <see cref="Bind"/> has accepted.</summary>
    public static IEnumerable<(string Prefix, RegionMember Member)> FindOmitted(JsonElement regions)
    {
        if (regions.ValueKind != JsonValueKind.Object)
            yield break;
        if (IsMissing(Member(regions, "rules")))
            yield return ("", RegionMember.Rules);
        foreach (var rule in List(Member(regions, "rules"), "regions.rules", (each, _) => each).Prepend(regions))
        {
            var prefix = Member(rule, "prefix").ToString();
            if (IsMissing(Member(rule, "readers")))
                yield return (prefix, RegionMember.Readers);
            if (IsMissing(Member(rule, "survive")))
                yield return (prefix, RegionMember.Survive);
        }
    }

    private static KeyspaceRegions BindHomes(JsonElement regions)
    {
        var rule = BindRule(regions, "regions", "rules");
        return new KeyspaceRegions
        {
            Home = rule.Home,
            Survive = rule.Survive,
            Readers = rule.Readers,
            Rules = List(Member(regions, "rules"), "regions.rules", BindPrefixRule),
        };
    }

    private static HomeRule BindPrefixRule(JsonElement rule, string path) =>
        BindRule(rule, path, "prefix") with
        {
            Prefix = Text(Member(rule, "prefix"), $"{path}.prefix"),
        };

    private static HomeRule BindRule(JsonElement rule, string path, string otherMember)
    {
        if (rule.ValueKind != JsonValueKind.Object)
            throw BadInput.Request($"{path} must be an object with a prefix and a home.");
        if (
            rule.EnumerateObject()
                .Select(member => member.Name)
                .FirstOrDefault(name => name is not ("home" or "survive" or "readers") && name != otherMember) is
            { } unknown
        )
            throw BadInput.Request(
                $"{path} has no member '{QueryParameters.Shorten(unknown)}'; "
                    + $"its members are home, survive, readers and {otherMember}."
            );
        var survive = Member(rule, "survive");
        return new HomeRule("", Text(Member(rule, "home"), $"{path}.home"))
        {
            Survive = (IsMissing(survive) ? "node" : Text(survive, $"{path}.survive")) switch
            {
                "node" => Survival.Node,
                "region" => Survival.Region,
                var other => throw BadInput.Request(
                    $"{path}.survive is '{QueryParameters.Shorten(other)}'; it must be node or region."
                ),
            },
            Readers = List(Member(rule, "readers"), $"{path}.readers", Text),
        };
    }

    private static JsonElement Member(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out var member) ? member : default;

    private static bool IsMissing(JsonElement element) =>
        element.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    private static string Text(JsonElement element, string path) =>
        element.ValueKind == JsonValueKind.String
            ? element.GetString()!
            : throw BadInput.Request(IsMissing(element) ? $"{path} is missing." : $"{path} must be a string.");

    private static T[] List<T>(JsonElement element, string path, Func<JsonElement, string, T> bind) =>
        IsMissing(element) ? []
        : element.ValueKind == JsonValueKind.Array
            ? [.. element.EnumerateArray().Select((item, index) => bind(item, $"{path}[{index}]"))]
        : throw BadInput.Request($"{path} must be a list.");
}
