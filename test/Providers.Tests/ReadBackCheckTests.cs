using GrainDb.Providers.Storage;
using Orleans.Storage;

namespace GrainDb.Providers.Tests;

/// <summary>States that Orleans' JSON gives back changed.</summary>
public sealed class ReadBackCheckTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_list_with_an_initializer_is_stored_all_the_same_and_logged_once(Way way)
    {
        var (storage, grain) = (hosts[way].GetRequiredService<IGrainStorage>(), GrainId.Create("slot", NewName()));
        var state = new GrainState<WithRoles>(new());

        for (var round = 0; round < 2; round++)
        {
            await storage.WriteStateAsync("user", grain, state, Token);
            await storage.ReadStateAsync("user", grain, state, Token);
        }

        Assert.Equal(3, state.State!.Roles.Count);
        var logged = Assert.Single(hosts[way].GetRequiredService<Logged>().Find(9703, "WithRoles.Roles"));
        Assert.Contains($"{grain}", logged, StringComparison.Ordinal);
    }

    [Fact]
    public void A_loss_that_shows_only_with_some_values_is_found_by_a_later_sample()
    {
        var format = ((GrainDbGrainStorage)hosts[Way.OwnNode].GetRequiredService<IGrainStorage>()).Format;
        using var logged = new Logged();
        var check = new ReadBackCheck(format, logged.CreateLogger("check"));

        Write(ReadBackCheck.FirstWrites, page: 5);
        Write(ReadBackCheck.LaterOneIn - ReadBackCheck.FirstWrites - 1, page: 0);
        Assert.Empty(logged.Find(9703));
        Write(1, page: 0);

        Assert.Single(logged.Find(9703, "WithPage.Page"));

        void Write(int times, int page)
        {
            var state = new WithPage { Page = page };
            for (var count = 0; count < times; count++)
                check.Sample("user", GrainId.Create("slot", "a"), state, format.Encode(state));
        }
    }

    [GenerateSerializer]
    public sealed class WithRoles
    {
        [Id(0)]
        public List<string> Roles { get; set; } = ["reader"];
    }

    [GenerateSerializer]
    public sealed class WithPage
    {
        [Id(0)]
        public int Page { get; set; } = -1;
    }
}
