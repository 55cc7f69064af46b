using System.Net;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>Release 6d7058cc added indexes, and the events of journaled grains.</summary>
public abstract class ReleaseWithIndexesTests(ReleaseData data) : ReleaseWithRunsTests(data)
{
    [Fact]
    public Task An_index_sorts_a_new_key_between_those_of_the_release() => Data.Server.AssertIndexGoesOnAsync();

    [Fact]
    public Task An_index_gets_the_entries_of_other_spellings() => Data.Server.AssertIndexIsWidenedAsync();

    /// <inheritdoc cref="ReleaseWithRunsTests.AssertSiloGoesOnAsync"/>
    private protected async Task AssertJournaledGrainGoesOnAsync()
    {
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var silo = StartSilo(url, "Events=true", "Orleans:ServiceId=events", "Orleans:ClusterId=events");
        await silo.AnswersAsync($"{url}/ready", HttpStatusCode.OK, Token);
        using var client = new HttpClient();

        using var deposit = await client.PostAsync(new Uri($"{url}/accounts/ada/100?times=1"), content: null, Token);

        Assert.Equal("5", await deposit.Content.ReadAsStringAsync(Token));
        Assert.Equal(
            """{"sum":122,"amounts":[5,5,5,7,100]}""",
            await client.GetStringAsync(new Uri($"{url}/accounts/ada"), Token)
        );
    }
}
