using System.CommandLine;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>What import and export both take.</summary>
internal static class FileOptionTypes
{
    public const string Csv = "csv";
    public const string JsonLines = "jsonl";

    public static Option<string> Format(string byDefault) =>
        new Option<string>("--format")
        {
            Description = $"CSV, or one JSON object a line. Default: {byDefault}.",
        }.AcceptOnlyFromAmong(Csv, JsonLines);

    public static Option<string> Delimiter(string byDefault) =>
        OptionTypes.Text(
            "--delimiter",
            "CHARACTER",
            $"What separates the cells of CSV: , ; | or tab. Default: {byDefault}."
        );

    public static string? ReadDelimiter(string? text) =>
        text switch
        {
            "tab" or @"\t" => "\t",
            null or "," or ";" or "|" or "\t" => text,
            _ => throw new VerbException($"--delimiter is '{text}'; it must be , ; | or tab."),
        };
}
