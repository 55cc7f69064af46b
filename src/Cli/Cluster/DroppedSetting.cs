using System.Text.Json;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

/// <summary>What a keyspace has in its <c>regions</c>, and loses because a move does not repeat it.</summary>
/// <param name="Kind"><c>rule</c>, <c>reader</c> or <c>survive</c>.</param>
/// <param name="Prefix">That of its rule; empty for the keys without a rule.</param>
/// <param name="Region">The region of the read replica; otherwise the former home of these keys.</param>
internal sealed record DroppedSetting(string Kind, string Prefix, string Region)
{
    public static List<DroppedSetting> Between(JsonElement before, JsonElement after)
    {
        List<DroppedSetting> dropped = [.. Within(before, after)];
        foreach (var rule in before.Items("rules"))
        {
            var kept = after.Items("rules").Find(other => other.Text("prefix") == rule.Text("prefix"));
            if (kept.ValueKind == JsonValueKind.Undefined)
                dropped.Add(new("rule", rule.Text("prefix"), rule.Text("home")));
            dropped.AddRange(Within(rule, kept));
        }

        return dropped;
    }

    /// <summary>It names the option that would keep the setting.</summary>
    public string Describe() =>
        (Kind, Prefix) switch
        {
            ("rule", _) => $"the rule {Prefix}={Region} (--rule)",
            ("reader", "") => $"the read replica in {Region} (--reader)",
            ("reader", _) => $"the read replica in {Region} of the rule for {Prefix} (--rule)",
            (_, "") => "the copies that survive the loss of a region (--survive)",
            _ => $"the copies of the rule for {Prefix} that survive the loss of a region (--survive)",
        };

    /// <summary>A read replica in the new home is not dropped, because it becomes a voter.</summary>
    private static IEnumerable<DroppedSetting> Within(JsonElement before, JsonElement after)
    {
        var kept = after.Items("readers").Select(region => region.ToString()).Append(after.Text("home"));
        var readers = before.Items("readers").Select(region => region.ToString());
        foreach (var region in readers.Except(kept, StringComparer.Ordinal))
            yield return new("reader", before.Text("prefix"), region);
        if (before.Text("survive") == "region" && after.Text("survive") != "region")
            yield return new("survive", before.Text("prefix"), before.Text("home"));
    }
}
