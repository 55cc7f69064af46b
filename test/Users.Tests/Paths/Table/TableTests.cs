using GrainDb.Cli.Tests;

namespace GrainDb.Paths.Tests.Table;

/// <summary>Runs each of the <see cref="Rows"/> on every path that offers all its operations.</summary>
[Collection(nameof(Databases))]
public sealed class TableTests(Databases databases)
{
    public static TheoryData<string, Way> Cases =>
        [
            .. from row in Rows.All
            from way in Enum.GetValues<Way>()
            where row.Value.All(step => Offers(way, step.Operation))
            select (row.Key, way),
        ];

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Every_path_does_what_the_row_says(string row, Way way)
    {
        var scope = new Scope();
        foreach (var (operation, expected) in Rows.All[row])
            await expected.CheckAsync(() => RunAsync(operation, way, scope), way, scope);
    }

    [Fact]
    public void Every_row_runs_somewhere() =>
        Assert.All(Rows.All.Values, steps =>
            Assert.Contains(Enum.GetValues<Way>(), way => steps.All(step => Offers(way, step.Operation)))
        );

    private static bool Offers(Way way, Operation operation) =>
        way switch
        {
            Way.Client or Way.Silo or Way.TestCluster => operation is IInClient,
            Way.Http => operation is IOverHttp,
            _ => operation is IByCommand,
        };

    private Task<string> RunAsync(Operation operation, Way way, Scope scope) =>
        way switch
        {
            Way.Client => ((IInClient)operation).RunAsync(databases.Client, scope),
            Way.Silo => ((IInClient)operation).RunAsync(databases.InSilo, scope),
            Way.TestCluster => ((IInClient)operation).RunAsync(databases.InCluster, scope),
            Way.Http => ((IOverHttp)operation).RunAsync(new Http(databases.Node.Http), scope),
            _ => ((IByCommand)operation).RunAsync(new Command(new User($"{databases.Node.Address}")), scope),
        };
}
