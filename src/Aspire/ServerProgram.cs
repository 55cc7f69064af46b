namespace Aspire.Hosting;

/// <summary>
/// Finds the program <c>graindb</c>. Aspire's <c>WithRequiredCommand</c> only warns, and cannot say how to install it.
/// </summary>
internal static class ServerProgram
{
    public const string Name = "graindb";

    public static string FindInstalled()
    {
        // An IDE that was started before the first tool was installed lacks the tools' folder in its PATH.
        var home = Environment.GetEnvironmentVariable("DOTNET_CLI_HOME") is { Length: > 0 } chosen
            ? chosen
            : Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        var tools = Path.Combine(home, ".dotnet", "tools");
        return (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Append(tools)
            .Where(Path.IsPathFullyQualified)
            .SelectMany(folder => FileNames(Path.Combine(folder, Name)))
            .FirstOrDefault(File.Exists)
            ?? throw Missing($"is neither on the PATH nor in '{tools}'");
    }

    public static string FindAt(string path) =>
        FileNames(path).FirstOrDefault(File.Exists) ?? throw Missing($"is not at '{path}'");

    private static string[] FileNames(string path) => OperatingSystem.IsWindows() ? [$"{path}.exe", path] : [path];

    private static DistributedApplicationException Missing(string where) =>
        new(
            $"The program {Name} {where}. To install it, run `dotnet pack` in a clone of GrainDb's repository, and "
                + $"then `dotnet tool install --global {Name} --source artifacts`. "
                + "AddGrainDb takes that tool, unless its argument `program` gives another path."
        );
}
