using GrainDb.Support.Processes;
using StackExchange.Redis;

namespace GrainDb.Silo.Tests.Servers;

/// <summary>Redis with a password, which keeps what it has in memory.</summary>
internal sealed class RedisServer : ServerProcess
{
    private const string Program = "/usr/bin/redis-server";

    public string Connection => $"127.0.0.1:{Port},password={Password}";

    public static async Task<RedisServer> StartAsync()
    {
        Assert.SkipUnless(File.Exists(Program), "needs the package redis-server");
        var server = new RedisServer();
        try
        {
            await server.StartAsync(
                server.ConnectAsync,
                Program,
                "--bind",
                "127.0.0.1",
                "--port",
                $"{server.Port}",
                "--dir",
                server.Directory.Path,
                "--save",
                "",
                "--requirepass",
                Password
            );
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
        await using var connection = await ConnectionMultiplexer.ConnectAsync(Connection);
    }
}
