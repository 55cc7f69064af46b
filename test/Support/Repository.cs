namespace GrainDb.Support;

/// <summary>
/// The clone in which the tests were built, for those that compare its files with what the code does.
/// </summary>
public static class Repository
{
    public static string Root { get; } = Find();

    private static string Find()
    {
        var directory = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(directory, "GrainDb.sln")))
            directory = Path.GetDirectoryName(directory)
                ?? throw new InvalidOperationException("GrainDb.sln is in no directory above the tests.");
        return directory;
    }
}
