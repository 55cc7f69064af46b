using GrainDb.Cli.Tests;
using GrainDb.Interfaces.Errors;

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

    [Fact]
    public async Task The_silo_has_every_code_as_http_has_it()
    {
        foreach (var code in Enum.GetValues<Interfaces.Errors.ErrorCode>())
        {
            var name = new GrainDbException(Failure.NotApplied(code, "")).Code;
            await new Http(databases.Node.Http).SendAsync(HttpMethod.Get, $"/problems/{name}");
        }
    }

    /// <summary>Takes the whole time limit, because a silo has no other limit for its attempts.</summary>
    [LongFact]
    public async Task A_silo_that_meets_conflicts_until_its_time_is_over_names_their_key()
    {
        var scope = new Scope();
        var conflicting = new Interactive(async txn =>
        {
            await txn.Get("hot/1");
            await txn.Put("hot/1", 1);
            await txn.PutOutside("hot/1", 2);
            return "";
        });

        await new Refused("txn_conflict", "hot/1").CheckAsync(
            () => RunAsync(conflicting, Way.Silo, scope),
            Way.Silo,
            scope
        );
    }

    private static bool Offers(Way way, Operation operation) =>
        way switch
        {
            Way.Client => operation is IInClient,
            Way.Silo or Way.TestCluster => operation is IInSilo,
            Way.Http => operation is IOverHttp,
            _ => operation is IByCommand,
        };

    private Task<string> RunAsync(Operation operation, Way way, Scope scope) =>
        way switch
        {
            Way.Client => ((IInClient)operation).RunAsync(databases.Client, scope),
            Way.Silo => ((IInSilo)operation).RunAsync(databases.InSilo, scope),
            Way.TestCluster => ((IInSilo)operation).RunAsync(databases.InCluster, scope),
            Way.Http => ((IOverHttp)operation).RunAsync(new Http(databases.Node.Http), scope),
            _ => ((IByCommand)operation).RunAsync(new Command(new User($"{databases.Node.Address}")), scope),
        };
}
