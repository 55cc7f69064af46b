namespace GrainDb.Silo.Tests.Upgrades;

[OnlyInCi]
public sealed class DataOfF052d72bTests(DataOfF052d72bTests.Written data)
    : ReleaseWithMergesTests(data),
        IClassFixture<DataOfF052d72bTests.Written>
{
    [LongFact]
    public Task A_silo_goes_on_with_the_states_reminders_and_events_of_the_release() => AssertSiloGoesOnAsync();

    [LongFact]
    public Task A_journaled_grain_goes_on_from_its_snapshot_and_events() => AssertJournaledGrainGoesOnAsync();

    public sealed class Written() : ReleaseData("f052d72b");
}
