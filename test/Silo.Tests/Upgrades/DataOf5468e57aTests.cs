namespace GrainDb.Silo.Tests.Upgrades;

[OnlyInCi]
public sealed class DataOf5468e57aTests(DataOf5468e57aTests.Written data)
    : LaterReleaseDataTests(data),
        IClassFixture<DataOf5468e57aTests.Written>
{
    public sealed class Written() : ReleaseData("5468e57a");
}
