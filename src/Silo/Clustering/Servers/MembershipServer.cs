using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Clustering.Servers;

/// <summary>
/// Checks the server with the membership table before a node starts. Errors are one line without secrets.
/// </summary>
internal static class MembershipServer
{
    /// <summary>Time limit for the whole check, whatever timeouts the connection string has.</summary>
    public static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(30);

    /// <exception cref="StartRefusedException">The server cannot be used.</exception>
    public static async Task PrepareAsync(MembershipChoice membership, TimeSpan within)
    {
        using var timeout = new CancellationTokenSource(within);
        try
        {
            switch (membership)
            {
                case MembershipChoice.InPostgres(var connection):
                    // The driver can wait when it closes the connection.
                    await PostgresMembership.PrepareAsync(connection, timeout.Token).WaitAsync(timeout.Token);
                    break;
                case MembershipChoice.InRedis(var connection):
                    await RedisMembership.PrepareAsync(connection, timeout.Token).WaitAsync(timeout.Token);
                    break;
            }
        }
        catch (OperationCanceledException exception) when (timeout.IsCancellationRequested)
        {
            throw new StartRefusedException(
                $"{Settings.Membership.Option} {membership.Redacted}: "
                    + $"the server did not respond within {within.TotalSeconds} s",
                exception
            );
        }
    }

    public static StartRefusedException Unreadable(string kind, string example) =>
        new(
            $"{Settings.Membership.Option} {kind}:***: cannot be read as a connection string, "
                + $"must be as in {kind}:{example}"
        );

    /// <param name="server">Kind and address of the server.</param>
    /// <param name="reason">The server's answer; null to use the innermost exception.</param>
    /// <param name="exception">The driver's exception.</param>
    public static StartRefusedException Unusable(string server, string? reason, Exception exception) =>
        new(
            $"{Settings.Membership.Option}: the {server} cannot be used: "
                + $"{(reason ?? exception.GetBaseException().Message).ReplaceLineEndings(" ")}",
            exception
        );
}
