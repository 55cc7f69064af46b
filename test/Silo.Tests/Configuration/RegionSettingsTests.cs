using GrainDb.Membership.Starting;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Configuration;

public sealed class RegionSettingsTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("--regions eu,,us", "must be names separated by commas")]
    [InlineData("--regions eu,../us", "must be names separated by commas")]
    [InlineData("--regions eu-", "ends with a letter or digit")]
    [InlineData("--regions eu,EU", "must name each region once")]
    [InlineData("--regions a,b,c,d,e,f,g,h,i", "at most 8 regions")]
    [InlineData("--regions eu --node a", "--regions: not with --node")]
    [InlineData("--regions eu --region-delay 40", "must be from 0ms to 200ms")]
    [InlineData("--regions eu --region-delay 201ms", "must be from 0ms to 200ms")]
    [InlineData("--region-delay 40ms", "needs --regions")]
    [InlineData("--witness", "--witness: only with --node")]
    [InlineData("--node a --witness=yes", "must be true or false")]
    public void Mistakes_are_named(string arguments, string reason) => Refused(reason, () => Read(arguments));

    [Theory]
    [InlineData("--witness --node a", true)]
    [InlineData("--node a --witness", true)]
    [InlineData("--node a", false)]
    public void Witness_needs_no_value(string arguments, bool isWitness) =>
        Assert.Equal(isWitness, NodePlan.For(Read(arguments), size: null).Single().Node.IsWitness);

    [Fact]
    public void With_regions_keys_are_accepted_for_a_day_unless_the_operator_says_otherwise()
    {
        var options = Read("--node a");
        var set = ServerOptionsReader.Read(
            new ConfigurationBuilder().Build(),
            new Dictionary<string, string> { ["StaleKeySeconds"] = "300" }
        );

        Assert.Equal(
            [300, 86_400, 300],
            new[]
            {
                options.MaxKeyAge(hasRegions: false),
                options.MaxKeyAge(hasRegions: true),
                set.MaxKeyAge(hasRegions: true),
            }.Select(age => age.TotalSeconds)
        );
    }

    [Fact]
    public void Regions_and_nodes_are_added_in_any_order_while_the_bootstrap_nodes_stay()
    {
        Prepare("--regions eu,us --nodes 2");
        var options = (EmbeddedOptions)Read("--regions ap-1,us,eu --nodes 3 --http http://127.0.0.1:9000");

        var plans = NodePlan.For(options, EmbeddedRegions.Prepare(options)!, EmbeddedRegions.Addresses(options));

        Assert.Equal(
            ["ap-1-1", "ap-1-2", "ap-1-3", "us1", "us2", "us3", "eu1", "eu2", "eu3"],
            plans.Select(plan => plan.Node.Name)
        );
        Assert.Equal(
            ["ap-1 9000", "us 9001", "eu 9002"],
            plans.Select(plan => $"{plan.Node.Region} {plan.Node.HttpEndpoint![^4..]}").Distinct(StringComparer.Ordinal)
        );
        Assert.Equal(3, plans.DistinctBy(plan => plan.Membership).Count());
        Assert.All(plans, plan => Assert.Equal("eu1", Assert.Single(plan.Node.BootstrapNodes)));
        Assert.Equal(3, Prepare("--regions eu,us,ap-1")!.Nodes);
    }

    [Fact]
    public void A_directory_keeps_its_regions_and_its_nodes()
    {
        Prepare("--regions eu,us --nodes 2");

        Refused("also has region us, and cannot drop it", () => Prepare("--regions eu,ap"));
        Refused("start it with --regions eu,us", () => Prepare("--nodes 2"));
        Refused("can only grow", () => Prepare("--regions eu,us --nodes 1"));
        Refused("more than the 32 nodes", () => Prepare("--regions eu,us,ap --nodes 11"));
        Assert.Equal(["eu", "us"], Prepare("--regions eu,us")!.Regions);
    }

    [Fact]
    public void A_database_without_regions_gets_none()
    {
        Assert.Null(Prepare("--nodes 1"));
        EmbeddedSize.Prepare((EmbeddedOptions)Read("--nodes 1"));

        Refused("was made without --regions", () => Prepare("--regions eu,us"));
    }

    [Fact]
    public void All_regions_need_a_port() =>
        Refused("the last port is 65535", () =>
            EmbeddedRegions.Addresses((EmbeddedOptions)Read("--regions eu,us --http http://localhost:65535"))
        );

    private static void Refused(string reason, Action action) =>
        Assert.Contains(reason, Assert.Throws<StartRefusedException>(action).Message, StringComparison.Ordinal);

    private EmbeddedRegions? Prepare(string arguments) => EmbeddedRegions.Prepare((EmbeddedOptions)Read(arguments));

    private ServerOptions Read(string arguments) =>
        ServerOptionsReader.Read(
            new ConfigurationBuilder().Build(),
            GivenSettings.Of(Commands.Parse(["--data", _directory.Path, .. arguments.Split(' ')])).Texts
        );
}
