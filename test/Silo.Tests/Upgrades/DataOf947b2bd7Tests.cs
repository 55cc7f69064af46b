namespace GrainDb.Silo.Tests.Upgrades;

[OnlyInCi]
public sealed class DataOf947b2bd7Tests(DataOf947b2bd7Tests.Written data)
    : ReleaseWithReservationsTests(data),
        IClassFixture<DataOf947b2bd7Tests.Written>
{
    [LongFact]
    public Task A_silo_goes_on_with_the_states_reminders_and_events_of_the_release() => AssertSiloGoesOnAsync();

    [LongFact]
    public Task A_journaled_grain_goes_on_from_its_snapshot_and_events() => AssertJournaledGrainGoesOnAsync();

    [LongFact]
    public Task Waiting_events_go_only_to_the_subscriber_that_has_not_taken_them() => AssertStreamGoesOnAsync();

    public sealed class Written() : ReleaseData("947b2bd7");
}
