namespace GrainDb.Silo.Tests.Upgrades;

[OnlyInCi]
public sealed class DataOf1969709Tests(DataOf1969709Tests.Written data)
    : ReleaseDataTests(data),
        IClassFixture<DataOf1969709Tests.Written>
{
    public sealed class Written() : ReleaseData("1969709");
}
