using Npgsql;
using Xunit;

namespace GrainDb.Support.Processes;

/// <summary>PostgreSQL with one user, who has a password, and an empty database.</summary>
public sealed class PostgresServer : ServerProcess
{
    /// <summary>Debian's user for it, which the package makes. The server refuses to run as root.</summary>
    private const string User = "postgres";

    public string Connection => $"Host=127.0.0.1;Port={Port};Username=graindb;Password={Password};Database=postgres";

    public static async Task<PostgresServer> StartAsync()
    {
        var programs = System.IO.Directory.Exists("/usr/lib/postgresql")
            ? System
                .IO.Directory.GetDirectories("/usr/lib/postgresql")
                .Select(version => Path.Combine(version, "bin"))
                .Where(bin => File.Exists(Path.Combine(bin, "initdb")))
                .Max()
            : null;
        Assert.SkipWhen(programs is null, "needs the package postgresql");
        var server = new PostgresServer();
        try
        {
            var data = server.Directory["data"];
            await File.WriteAllTextAsync(server.Directory["password"], Password);
            if (Environment.IsPrivilegedProcess)
                await RunAsync("chown", "-R", User, server.Directory.Path);
            await RunAsUserAsync(
                Path.Combine(programs, "initdb"),
                "-D",
                data,
                "-U",
                "graindb",
                "--auth=scram-sha-256",
                $"--pwfile={server.Directory["password"]}",
                "--no-sync",
                "--no-locale",
                "--encoding=UTF8"
            );
            var (program, arguments) = AsUser(
                Path.Combine(programs, "postgres"),
                "-D",
                data,
                "-h",
                "127.0.0.1",
                "-p",
                $"{server.Port}",
                "-k",
                server.Directory.Path,
                "-F"
            );
            await server.StartAsync(server.ConnectAsync, program, arguments);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private async Task ConnectAsync()
    {
        await using var connection = new NpgsqlConnection(Connection + ";Pooling=false");
        await connection.OpenAsync();
    }

    private static Task RunAsUserAsync(string program, params string[] arguments)
    {
        var (launcher, all) = AsUser(program, arguments);
        return RunAsync(launcher, all);
    }

    /// <summary>setpriv becomes the program, so a signal to it reaches the server.</summary>
    private static (string Program, string[] Arguments) AsUser(string program, params string[] arguments) =>
        Environment.IsPrivilegedProcess
            ? ("setpriv", ["--reuid", User, "--regid", User, "--clear-groups", program, .. arguments])
            : (program, arguments);
}
