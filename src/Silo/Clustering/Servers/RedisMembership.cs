using System.Net.Security;
using GrainDb.Grains.Node;
using GrainDb.Membership.Starting;
using StackExchange.Redis;

namespace GrainDb.Silo.Clustering.Servers;

/// <summary>Connects to the Redis server with the membership table. Orleans creates its key there by itself.</summary>
internal static class RedisMembership
{
    public static ConfigurationOptions Options(string connection)
    {
        var options = ConfigurationOptions.Parse(connection);
        options.SslClientAuthenticationOptions = host => new SslClientAuthenticationOptions
        {
            TargetHost = host,
            EnabledSslProtocols = options.SslProtocols ?? default,
            CertificateChainPolicy = OutgoingTls.Options.CertificateChainPolicy,
        };
        return options;
    }

    /// <summary>Checks that the server answers and accepts the credentials.</summary>
    /// <exception cref="StartRefusedException">It does not.</exception>
    public static async Task PrepareAsync(string connection, CancellationToken cancellationToken)
    {
        ConfigurationOptions options;
        try
        {
            options = Options(connection);
        }
        catch (Exception exception) when (exception is ArgumentException or FormatException or OverflowException)
        {
            // The exception's message can contain a part of the password.
            throw MembershipServer.Unreadable("redis", "redis.internal:6379,user=...,password=...");
        }

        if (options.EndPoints.Count == 0)
            throw MembershipServer.Unreadable("redis", "redis.internal:6379,user=...,password=...");
        options.AbortOnConnectFail = true; // the connection string could hide failures
        options.ConnectRetry = 1; // a wrong password only fails after all attempts, of five seconds each
        try
        {
            await using var server = await ConnectionMultiplexer.ConnectAsync(options).WaitAsync(cancellationToken);
            await server.GetDatabase().PingAsync().WaitAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is RedisException or RedisTimeoutException or IOException)
        {
            throw MembershipServer.Unusable(
                $"Redis server {string.Join(", ", options.EndPoints.Select(Format))}",
                null,
                exception
            );
        }
    }

    private static string Format(System.Net.EndPoint endpoint) =>
        endpoint is System.Net.DnsEndPoint name ? $"{name.Host}:{name.Port}" : $"{endpoint}";
}
