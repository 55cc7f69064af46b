using System.Text;
using System.Text.Json;
using GrainDb.Cli.Printing;

namespace GrainDb.Cli.Tests;

/// <summary>Types command lines.</summary>
/// <param name="Endpoint">GRAINDB_ENDPOINT.</param>
public sealed record User(string Endpoint)
{
    /// <summary>GRAINDB_KEY.</summary>
    public string? Key { get; init; }

    /// <summary>GRAINDB_CA.</summary>
    public string? Ca { get; init; }

    public byte[] Input { get; init; } = [];

    public bool HasTerminal { get; init; }

    public User Piping(string input) => this with { Input = Encoding.UTF8.GetBytes(input) };

    /// <summary>
    /// Runs a verb with the longest time limit, because a busy machine can stand still for more than the usual ten
    /// seconds.
    /// </summary>
    public async Task<Run> RunAsync(params string[] args)
    {
        using var input = new MemoryStream(Input);
        using var output = new MemoryStream();
        using var errors = new StringWriter { NewLine = "\n" };
        var shell = new Shell(input, output, errors, name => name switch
            {
                "GRAINDB_ENDPOINT" => Endpoint,
                "GRAINDB_KEY" => Key,
                "GRAINDB_CA" => Ca,
                _ => null,
            }) { IsOutputTerminal = HasTerminal, IsErrorTerminal = HasTerminal };
        var code = await Verbs.RunAsync(
            args.Contains("--timeout") ? args : ["--timeout", "60s", .. args],
            shell,
            timeToStop: null,
            TestContext.Current.CancellationToken
        );
        return new Run(code, output.ToArray(), errors.ToString());
    }

    public async Task<Run> SucceedsAsync(params string[] args)
    {
        var run = await RunAsync(args);
        Assert.True(run.ExitCode == 0, $"exit code {run.ExitCode}: {run.Errors}{run.Text}");
        return run;
    }

    public async Task<Run> FailsAsync(int exitCode, string message, params string[] args)
    {
        var run = await RunAsync(args);
        Assert.True(
            run.ExitCode == exitCode && run.Errors.Contains(message, StringComparison.Ordinal),
            $"exit code {run.ExitCode}: {run.Errors}{run.Text}"
        );
        return run;
    }
}

/// <summary>What a verb left behind.</summary>
public sealed record Run(int ExitCode, byte[] Output, string Errors)
{
    public string Text => Encoding.UTF8.GetString(Output);

    public string[] Lines => Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public JsonElement[] Documents => Array.ConvertAll(Lines, line => JsonElement.Parse(line));

    /// <summary>One member of each line of JSON; empty where a line does not have it.</summary>
    public string[] Members(string name) =>
        Array.ConvertAll(Documents, document => document.TryGetProperty(name, out var member) ? member.ToString() : "");
}
