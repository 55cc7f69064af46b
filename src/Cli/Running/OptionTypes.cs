using System.CommandLine;
using System.CommandLine.Parsing;
using GrainDb.Interfaces.Values;

namespace GrainDb.Cli.Running;

/// <summary>Kinds of options that several verbs have.</summary>
internal static class OptionTypes
{
    /// <summary>
    /// An option without a value. A plain <c>Option&lt;bool&gt;</c> would swallow the value of
    /// <c>put dark --json true</c>.
    /// </summary>
    public static Option<bool> Flag(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.Zero };

    public static Option<string> Text(string name, string placeholder, string description) =>
        new(name) { Description = description, HelpName = placeholder };

    public static Option<string> Keyspace() =>
        new("--keyspace", "-k")
        {
            Description = "The keyspace.",
            HelpName = "NAME",
            DefaultValueFactory = _ => "default",
        };

    public static Option<string> IfVersion()
    {
        var option = Text("--if-version", "VERSION", "Only if the key has this version.");
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: "" }])
                result.AddError("--if-version is empty; it must be a version as put or get --json prints it.");
        });
        return option;
    }

    public static Option<int?> Count(string name, string description) =>
        new(name)
        {
            Description = description,
            HelpName = "N",
            CustomParser = result =>
                int.TryParse(result.Tokens[0].Value, out var count) && count > 0
                    ? count
                    : Refuse<int>(result, name, "a whole number above 0"),
        };

    /// <summary>A duration as the API writes it.</summary>
    public static Option<TimeSpan?> Duration(string name, string description) =>
        new(name)
        {
            Description = description,
            HelpName = "DURATION",
            CustomParser = result =>
                ParseDuration(result.Tokens[0].Value)
                ?? Refuse<TimeSpan>(
                    result,
                    name,
                    "a whole number above 0 with its unit, like 500ms, 30s, 15m, 1h or 7d"
                ),
        };

    /// <summary>A duration, or <c>keep</c> or <c>never</c> for those of <see cref="Client.Ttl"/>.</summary>
    public static Option<TimeSpan?> TimeToLive(string name, string description) =>
        new(name)
        {
            Description = description,
            HelpName = "DURATION",
            CustomParser = result =>
                result.Tokens[0].Value switch
                {
                    "keep" => Client.Ttl.Keep,
                    "never" => Client.Ttl.Never,
                    var text => ParseDuration(text),
                }
                ?? Refuse<TimeSpan>(
                    result,
                    name,
                    "a whole number above 0 with its unit, like 500ms, 30s, 15m, 1h or 7d, or keep, or never"
                ),
        };

    private static TimeSpan? ParseDuration(string text) =>
        DurationText.TryParse(text, out var duration) && duration > TimeSpan.Zero ? duration : null;

    private static T? Refuse<T>(ArgumentResult result, string name, string rule)
        where T : struct
    {
        result.AddError($"{name} is '{result.Tokens[0].Value}'; it must be {rule}.");
        return null;
    }
}
