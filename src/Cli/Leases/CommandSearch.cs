using System.Diagnostics;
using System.Runtime.Versioning;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Leases;

/// <summary>
/// Finds a command as the system's shell does. .NET would prefer a file of the working directory to PATH on Unix, and
/// would try only the extension .exe on Windows.
/// </summary>
internal static class CommandSearch
{
    private const UnixFileMode Executable =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>PATHEXT also lists documents such as .js, which only an associated program can open.</summary>
    private static readonly string[] RunnableExtensions = [".com", ".exe", ".bat", ".cmd"];

    /// <summary>Says how to start the command, or refuses it.</summary>
    public static ProcessStartInfo Find(string name, IEnumerable<string> arguments)
    {
        if (string.IsNullOrWhiteSpace(name))
            throw new VerbException("The name of the command is empty.");
        var found = OperatingSystem.IsWindows()
            ? FindOnWindows(name, Environment.GetEnvironmentVariable)
            : FindOnUnix(name);
        var path = Path.GetFullPath(
            found ?? throw new VerbException($"The command '{name}' is not found, or is not executable.")
        );
        return OperatingSystem.IsWindows() && BatchFile.Is(path)
            ? BatchFile.StartInfo(path, arguments)
            : new ProcessStartInfo(path, arguments);
    }

    /// <summary>Tries each extension of PATHEXT in the working directory, and then in each folder of PATH.</summary>
    public static string? FindOnWindows(string name, Func<string, string?> variable)
    {
        var extensions = IsRunnable(Path.GetExtension(name))
            ? [""]
            : Array.FindAll(variable("PATHEXT")?.Split(';') ?? RunnableExtensions, IsRunnable);
        var isPath = name.AsSpan().ContainsAny('\\', '/', ':');
        List<string> folders = isPath || variable("NoDefaultCurrentDirectoryInExePath") is null ? [""] : [];
        if (!isPath)
            folders.AddRange((variable("PATH") ?? "").Split(';', StringSplitOptions.RemoveEmptyEntries));
        return folders
            .SelectMany(folder => extensions.Select(extension => Path.Combine(folder.Trim('"'), name + extension)))
            .FirstOrDefault(File.Exists);
    }

    [UnsupportedOSPlatform("windows")]
    private static string? FindOnUnix(string name)
    {
        string[] folders = name.Contains('/', StringComparison.Ordinal)
            ? [""]
            : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':', StringSplitOptions.RemoveEmptyEntries);
        return folders
            .Select(folder => Path.Combine(folder, name))
            .FirstOrDefault(path =>
                File.Exists(path) && (File.GetUnixFileMode(path) & Executable) != UnixFileMode.None
            );
    }

    private static bool IsRunnable(string extension) =>
        RunnableExtensions.Contains(extension, StringComparer.OrdinalIgnoreCase);
}
