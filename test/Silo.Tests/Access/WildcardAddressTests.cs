using System.Net;
using GrainDb.Interfaces.Errors;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Access;

public sealed class WildcardAddressTests
{
    [Theory]
    [InlineData("10.0.0.7:8080", "10.0.0.7", true)]
    [InlineData("10.0.0.7", "::ffff:10.0.0.7", true)]
    [InlineData("[fd00::7]:8080", "fd00::7", true)]
    [InlineData("10.0.0.8:8080", "10.0.0.7", false)]
    [InlineData("other.example", "10.0.0.7", false)]
    public async Task The_address_at_which_a_request_arrived_is_a_name_of_the_server(
        string host,
        string local,
        bool isAccepted
    )
    {
        var names = new HostNames(
            _ => Task.CompletedTask,
            Read("--http", "http://[::]:8080", "--allowed-hosts", "db.example")
        );
        var context = new DefaultHttpContext
        {
            Request = { Host = new(host) },
            Connection = { LocalIpAddress = IPAddress.Parse(local) },
        };

        Assert.Equal(
            isAccepted ? null : typeof(GrainDbException),
            (await Record.ExceptionAsync(() => names.InvokeAsync(context)))?.GetType()
        );
    }

    [Theory]
    [InlineData("http://0.0.0.0:8080", "http://127.0.0.1:8080")]
    [InlineData("http://[::]:8080", "http://127.0.0.1:8080")]
    [InlineData("http://localhost:8080", "http://localhost:8080")]
    public void A_node_lists_its_own_address_instead_of_a_wildcard(string http, string listed) =>
        Assert.Equal(
            listed,
            NodePlan
                .For(Read("--node", "a", "--membership", "file:/m", "--bootstrap", "a", "--http", http), size: null)
                .Single()
                .Node.HttpEndpoint
        );

    private static ServerOptions Read(params string[] args) =>
        ServerOptionsReader.Read(new ConfigurationBuilder().Build(), GivenSettings.Of(Commands.Parse(args)).Texts);
}
