namespace GrainDb.Silo.Tests.Upgrades;

[OnlyInCi]
public sealed class DataOfC5bed4e8Tests(DataOfC5bed4e8Tests.Written data)
    : ReleaseWithRunsTests(data),
        IClassFixture<DataOfC5bed4e8Tests.Written>
{
    [LongFact]
    public Task A_silo_goes_on_with_the_states_reminders_and_events_of_the_release() => AssertSiloGoesOnAsync();

    public sealed class Written() : ReleaseData("c5bed4e8");
}
