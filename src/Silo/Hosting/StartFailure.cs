using System.Net.Sockets;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Clustering;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;
using Orleans.Runtime.MembershipService;

namespace GrainDb.Silo.Hosting;

/// <summary>Finds the reason in an exception of a start on which an operator can act.</summary>
internal static class StartFailure
{
    /// <summary>Returns the reason as one line; null for a bug, which needs its stack trace.</summary>
    public static string? Explain(Exception exception)
    {
        foreach (var cause in Causes(exception))
        {
            switch (cause)
            {
                case StartRefusedException:
                case NodeStartException:
                case MembershipTableDamagedException:
                    // These end with what to do, and their causes may hold a password.
                    return cause.Message.ReplaceLineEndings(" ");
                case AddressInUseException:
                case SocketException:
                case IOException:
                case TimeoutException:
                case UnauthorizedAccessException:
                case OrleansClusterConnectivityCheckFailedException: // the nodes that it names do not answer this one
                    return cause.WithCauses();
            }
        }

        return null;
    }

    /// <summary>
    /// Names the ports if Orleans found one in use, because its exception does not. Returns null for other failures,
    /// also for Kestrel's <see cref="IOException"/>, which has its address.
    /// </summary>
    internal static IOException? NamePorts(Exception exception, EndpointOptions silo)
    {
        var first = Causes(exception).FirstOrDefault(cause => cause is IOException or SocketException);
        if (first is not SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
            return null;
        var gateway = silo.GatewayPort == 0 ? "" : $" or the gateway port {silo.GatewayPort}";
        return new($"the silo port {silo.SiloPort}{gateway} cannot be bound on {silo.AdvertisedIPAddress}", first);
    }

    /// <summary>The exception and all its inner exceptions, outermost first.</summary>
    private static IEnumerable<Exception> Causes(Exception exception)
    {
        yield return exception;
        var inner = exception is AggregateException aggregate ? aggregate.InnerExceptions : [];
        foreach (
            var cause in exception is AggregateException ? inner
            : exception.InnerException is { } one ? [one]
            : []
        )
        {
            foreach (var deeper in Causes(cause))
                yield return deeper;
        }
    }
}
