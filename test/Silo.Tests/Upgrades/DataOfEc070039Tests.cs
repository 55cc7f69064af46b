using GrainDb.Client;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>This release added the keys of Data Protection, and a <see cref="Key"/> as a unique value.</summary>
[Collection(nameof(SharedReleaseData))]
public sealed class DataOfEc070039Tests(ReleaseData data) : ReleaseWithReservationsTests(data)
{
    [LongFact]
    public Task A_silo_goes_on_with_the_states_reminders_and_events_of_the_release() => AssertSiloGoesOnAsync();

    [LongFact]
    public Task A_journaled_grain_goes_on_from_its_snapshot_and_events() => AssertJournaledGrainGoesOnAsync();

    [LongFact]
    public Task Waiting_events_go_only_to_the_subscriber_that_has_not_taken_them() => AssertStreamGoesOnAsync();

    [Fact]
    public void A_login_that_the_release_has_protected_stays_valid()
    {
        using var client = new GrainDbClient(Connection);
        var services = new ServiceCollection().AddSingleton(client);
        services.AddDataProtection().SetApplicationName("archive").PersistKeysToGrainDb();
        using var host = services.BuildServiceProvider();

        Assert.Equal("ada", host.GetDataProtector("login").Unprotect(Data.Archive.Text("login.protected")));
    }

    [Fact]
    public async Task The_reservation_of_a_key_refuses_a_duplicate()
    {
        using var client = new GrainDbClient(Connection);
        var badges = client.Keyspace<Badge>("reserved").WithUnique("holder", "badges/", [badge => badge.Holder]);

        var duplicate = await Assert.ThrowsAsync<DuplicateValueException>(() =>
            badges.PutAsync("badges/2", new("users/ada"), cancellationToken: Token)
        );

        Assert.Equal("badges/1", duplicate.Owner.ToString());
    }

    private sealed record Badge(Key Holder);
}
