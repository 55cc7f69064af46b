using System.Net;
using System.Net.Sockets;
using GrainDb.Silo.Hosting;
using Orleans.Configuration;
using Orleans.Runtime.MembershipService;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class StartFailureTests
{
    /// <summary>The operator gets one line, and exit code 2.</summary>
    [Fact]
    public void A_node_that_others_do_not_answer_says_so_without_a_stack_trace()
    {
        var failure = new AggregateException(
            new OrleansClusterConnectivityCheckFailedException("no answer from\n127.0.0.1:1")
        );

        Assert.Equal("no answer from 127.0.0.1:1", StartFailure.Explain(failure));
    }

    [Fact]
    public void A_bug_keeps_its_stack_trace() =>
        Assert.Null(StartFailure.Explain(new InvalidOperationException("a bug")));

    [Fact]
    public void A_port_that_was_taken_during_the_start_is_named()
    {
        var silo = new EndpointOptions
        {
            AdvertisedIPAddress = IPAddress.Loopback,
            SiloPort = 11,
            GatewayPort = 12,
        };
        var taken = new SocketException((int)SocketError.AddressAlreadyInUse);

        Assert.StartsWith(
            "the silo port 11 or the gateway port 12 cannot be bound on 127.0.0.1",
            StartFailure.Explain(StartFailure.NamePorts(new AggregateException(taken), silo)!),
            StringComparison.Ordinal
        );
        Assert.Null(StartFailure.NamePorts(new IOException("Failed to bind to address", taken), silo));
    }
}
