using System.CommandLine;
using System.CommandLine.Parsing;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// The settings on the command line, as text by key. <see cref="ServerOptionsReader"/> checks them, together with those
/// of the environment and the files.
/// </summary>
internal sealed record GivenSettings(IReadOnlyDictionary<string, string> Texts, string? ConfigFile)
{
    public const string ConfigOption = "--config";

    public static GivenSettings Of(ParseResult parsed)
    {
        var texts = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var given in parsed.CommandResult.Children.OfType<OptionResult>())
        {
            if (Settings.All.FirstOrDefault(setting => setting.Option == given.Option.Name) is { } setting)
                texts[setting.Key] = given.Tokens is [var value] ? value.Value : "true"; // only a flag stands alone
        }

        return new(texts, parsed.GetValue<string>(ConfigOption));
    }
}
