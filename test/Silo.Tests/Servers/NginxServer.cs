using System.Net;
using System.Net.Sockets;
using GrainDb.Support.Processes;

namespace GrainDb.Silo.Tests.Servers;

/// <summary>nginx with the block of the manual.</summary>
internal sealed class NginxServer : ServerProcess
{
    private const string Program = "/usr/sbin/nginx";

    private static readonly string[] TemporaryPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

    public static bool IsInstalled => File.Exists(Program);

    public string Endpoint => $"http://127.0.0.1:{Port}/db";

    /// <param name="nodes">The ports that take the place of the manual's three nodes.</param>
    /// <param name="without">Directives that are left out of the block.</param>
    public static async Task<NginxServer> StartAsync(IEnumerable<int> nodes, params string[] without)
    {
        var server = new NginxServer();
        try
        {
            var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/operations/deploy.md"));
            var block = page.Split("```nginx")[1].Split("```")[0];
            (string From, string To)[] changes =
            [
                ("listen 80;", $"listen 127.0.0.1:{server.Port};"),
                .. nodes.Select((port, place) => ($"10.0.0.{place + 1}:8080", $"127.0.0.1:{port}")),
                .. without.Select(directive => (directive, "")),
            ];
            foreach (var (from, to) in changes)
            {
                Assert.Contains(from, block, StringComparison.Ordinal);
                block = block.Replace(from, to, StringComparison.Ordinal);
            }

            // Each address in the block must be one of this test's.
            Assert.DoesNotMatch(@"server (?!127\.0\.0\.1:|\{)", block);
            var paths = string.Concat(TemporaryPaths.Select(name => $"{name}_temp_path {name}; "));
            await File.WriteAllTextAsync(
                server.Directory["nginx.conf"],
                $"daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {paths}{block} }}"
            );
            string[] arguments = ["-p", server.Directory.Path, "-c", "nginx.conf", "-e", "stderr"];
            await RunAsync(Program, ["-t", .. arguments]);
            await server.StartAsync(server.ConnectAsync, Program, arguments);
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
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, Port);
    }
}
