using System.Net;
using Xunit;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>This release added indexes, and the events of journaled grains.</summary>
[Collection(nameof(SharedReleaseData))]
public sealed class DataOf6d7058ccTests(ReleaseData data) : ReleaseWithRunsTests(data)
{
    [Fact]
    public Task An_index_sorts_a_new_key_between_those_of_the_release() => Data.Server.AssertIndexGoesOnAsync();

    [LongFact]
    public Task A_silo_goes_on_with_the_states_reminders_and_events_of_the_release() => AssertSiloGoesOnAsync();

    [LongFact]
    public async Task A_journaled_grain_goes_on_from_its_snapshot_and_events()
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
