#pragma warning disable xUnit1051 // The example leaves out what does not help its reader.

using System.Net;
using GrainDb.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Shop.Tests;

// docs/testing.md shows this class.
[OnlyInCi]
public sealed class OrderTests
{
    private const string Order = """
        {"steps":[{"name":"pay","service":"bank","action":"charge","compensation":"refund"}]}
        """;

    [Fact]
    public async Task An_order_is_undone_if_its_payment_keeps_failing()
    {
        var bank = new TestSagaService("bank") { Actions = { ["charge"] = "refund" } };
        bank.Respond(call =>
            new(call.GetProperty("action").ValueEquals("refund") ? HttpStatusCode.OK : HttpStatusCode.BadGateway)
        );
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                SagaServices = [bank],
                LongestSagaPause = TimeSpan.Zero,
            }
        );
        var sagas = cluster.Nodes[0].Services.GetRequiredService<GrainDbClient>().Sagas;
        await sagas.DefineAsync("order", 1, Order);

        await sagas.StartAsync("order", "o-1");

        var order = await sagas.WaitAsync("o-1").WaitAsync(TimeSpan.FromMinutes(5));
        Assert.Equal("compensated", order.Status);
    }
}

// End of the example.
