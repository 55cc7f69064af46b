using GrainDb.Api.Tests.Serving;

namespace GrainDb.Api.Tests.Regions;

public sealed class RegionsRoutesTests
{
    [Fact]
    public async Task The_list_tells_what_the_node_reaches_and_how_old_its_readers_are()
    {
        await using var server = await ApiServer.StartAsync();

        var regions = (await server.GetJsonAsync("/v1/regions")).GetProperty("regions");

        Assert.Equal(
            """{"name":"eu","nodes":[{"name":"eu1","live":false}],"reachable":false,"isWitness":false,"isOwn":false"""
                + ""","canFailOver":false,"whyNot":"it has the catalog","readers":[]}""",
            regions[0].GetRawText()
        );
        Assert.Equal(
            """[{"from":"eu","ranges":2,"lagMs":3000,"lagRecords":null,"upTo":"0000000000000010"}]""",
            regions[1].GetProperty("readers").GetRawText()
        );
    }
}
