using System.CommandLine;
using GrainDb.Cli.Printing;

namespace GrainDb.Cli.Running;

/// <summary>What one run of a verb works with.</summary>
internal sealed class VerbContext(ParseResult parsed, CommonOptions common, Shell shell, TimeSpan defaultTimeout)
    : IDisposable
{
    private Connection? _connection;

    public Shell Shell => shell;

    public Output Output { get; } = new(shell, common.IsJson(parsed));

    /// <summary>The database. It is opened at the first use, so a verb can also work offline.</summary>
    public Connection Connection => _connection ??= common.Connect(parsed, shell, defaultTimeout);

    public T? Get<T>(Option<T> option) => parsed.GetValue(option);

    public T Get<T>(Argument<T> argument) => parsed.GetValue(argument)!;

    /// <summary>Opens a file, or standard input for null and <c>-</c>.</summary>
    public Stream OpenInput(string? path)
    {
        if (path is null && shell.IsInputTerminal)
            Output.Note("Reading from the keyboard. End with Ctrl+D, or on Windows with Ctrl+Z and Enter.");
        if (path is null or "-")
            return shell.Input;
        // A spreadsheet program on Windows keeps its file open for writing.
        return Directory.Exists(path)
            ? throw new VerbException($"{path} is a directory; name a file.")
            : File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
    }

    /// <summary>Reads all of <see cref="OpenInput"/>, and stops as soon as it is too long.</summary>
    public async Task<byte[]> ReadInputAsync(string? path, int maxBytes, CancellationToken cancellationToken)
    {
        await using var input = OpenInput(path);
        using var all = new MemoryStream();
        var buffer = new byte[64 * 1024];
        while (await input.ReadAsync(buffer, cancellationToken) is > 0 and var count)
        {
            if (all.Length + count > maxBytes)
                throw new VerbException($"The input is larger than the limit of {Shown.Size(maxBytes)}.");
            all.Write(buffer, 0, count);
        }

        return all.ToArray();
    }

    public void Dispose()
    {
        _connection?.Dispose();
        Output.Dispose();
    }
}
