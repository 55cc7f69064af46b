using Microsoft.Win32.SafeHandles;

namespace GrainDb.Cli.Printing;

/// <summary>The standard streams and environment variables of a run.</summary>
internal sealed record Shell(Stream Input, Stream Output, TextWriter Errors, Func<string, string?> Variable)
{
    public bool IsInputTerminal { get; init; }

    public bool IsOutputTerminal { get; init; }

    public bool IsErrorTerminal { get; init; }

    public static Shell OfProcess()
    {
        if (OperatingSystem.IsWindows() && !Console.IsOutputRedirected)
            Console.OutputEncoding = System.Text.Encoding.UTF8;
        return new(Console.OpenStandardInput(), OpenOutput(), Console.Error, Environment.GetEnvironmentVariable)
        {
            IsInputTerminal = !Console.IsInputRedirected,
            IsOutputTerminal = !Console.IsOutputRedirected,
            IsErrorTerminal = !Console.IsErrorRedirected,
        };
    }

    /// <summary>
    /// The console's stream ignores a closed pipe, so <c>watch | head</c> would never end. A file stream reports it.
    /// But that keeps its own offset in a file, and the next command would overwrite this one's output.
    /// </summary>
    private static Stream OpenOutput()
    {
        if (!OperatingSystem.IsWindows() && Console.IsOutputRedirected)
        {
            var pipe = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
            if (!pipe.CanSeek)
                return pipe;
            pipe.Dispose();
        }

        return Console.OpenStandardOutput();
    }
}
