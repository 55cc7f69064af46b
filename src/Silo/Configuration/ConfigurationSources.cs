using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Messages;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Loads the configuration from <c>./appsettings.json</c>, <c>--config FILE</c> and the environment. Later sources win,
/// and the command line wins over all.
/// </summary>
internal static class ConfigurationSources
{
    /// <param name="file">The file of <c>--config</c>.</param>
    /// <param name="errors">Receives warnings.</param>
    /// <exception cref="StartRefusedException">A file is missing, is not JSON, or has a misplaced setting.</exception>
    public static IConfigurationRoot Load(string? file, TextWriter? errors = null)
    {
        var builder = new ConfigurationBuilder();
        AddFile(builder, "appsettings.json", Path.GetFullPath("appsettings.json"), optional: true, errors);
        if (file is not null)
        {
            if (file.Length == 0 || !PathStatus.IsFile(file))
                throw new StartRefusedException($"--config {file}: no such file");
            AddFile(builder, $"--config {file}", Path.GetFullPath(file), optional: false, errors);
        }

        return builder.AddEnvironmentVariables().Build();
    }

    private static void AddFile(
        ConfigurationBuilder builder,
        string name,
        string path,
        bool optional,
        TextWriter? errors
    )
    {
        if (optional && !PathStatus.UnlessDenied(() => PathStatus.IsFile(path)))
            return;
        try
        {
            // Load each file by itself first, so that an error can name it.
            var file = new ConfigurationBuilder().AddJsonFile(path).Build();
            if (optional)
            {
                foreach (var warning in MisplacedSettings.CheckSharedFile(name, file))
                    errors?.WriteLine(Notice.Warning(warning));
            }
            else
            {
                MisplacedSettings.RefuseInFile(name, file);
            }

            builder.AddJsonFile(path);
        }
        catch (Exception exception)
            when (exception is InvalidDataException or FormatException or IOException or UnauthorizedAccessException)
        {
            var reason = (exception.InnerException ?? exception).WithCauses();
            throw new StartRefusedException($"{name}: cannot be read: {reason}", exception);
        }
    }
}
