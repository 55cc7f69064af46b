using GrainDb.Engine.Wal;
using GrainDb.Membership;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Finds a database in the place of earlier versions. There <c>dotnet run --project src/Silo</c> ran in the project's
/// directory, so the default data directory was <c>src/Silo/data</c>. Now it is <c>data</c> in the current directory.
/// </summary>
internal static class EarlierDataDirectory
{
    private const string Chosen = "data";
    private static readonly string Earlier = Path.Combine("src", "Silo", "data");

    /// <summary>Returns the options, with the earlier directory if only that one has a database.</summary>
    /// <param name="workingDirectory">The current directory of the command.</param>
    /// <param name="errors">Receives a message if the earlier directory is used.</param>
    public static ServerOptions Resolve(ServerOptions options, string workingDirectory, TextWriter errors)
    {
        var earlier = Path.Combine(workingDirectory, Earlier);
        if (
            options.DataDirectory != Path.Combine(workingDirectory, Chosen)
            || PathStatus.UnlessDenied(() => PathStatus.IsDirectory(options.DataDirectory))
            || !HoldsDatabase(earlier)
        )
            return options;
        errors.WriteLine(
            $"graindb: {options.DataDirectory} does not exist, so this uses the database in {earlier}; "
                + $"move it there, or name it with {Settings.Data.Option}"
        );
        return options with { Values = options.Values.With(Settings.Data, earlier, isGiven: false) };
    }

    private static bool HoldsDatabase(string directory) =>
        PathStatus.UnlessDenied(() => PathStatus.IsDirectory(directory))
        && Founding.FindNode(directory, Founding.HasData) is not null;
}
