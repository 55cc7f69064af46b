namespace GrainDb.Silo.Tests.Upgrades;

[OnlyInCi]
public sealed class DataOf6d7058ccTests(DataOf6d7058ccTests.Written data)
    : ReleaseWithIndexesTests(data),
        IClassFixture<DataOf6d7058ccTests.Written>
{
    [LongFact]
    public Task A_silo_goes_on_with_the_states_reminders_and_events_of_the_release() => AssertSiloGoesOnAsync();

    [LongFact]
    public Task A_journaled_grain_goes_on_from_its_snapshot_and_events() => AssertJournaledGrainGoesOnAsync();

    public sealed class Written() : ReleaseData("6d7058cc");
}
