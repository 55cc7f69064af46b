using GrainDb.Membership.Starting;
using GrainDb.Silo.CommandLine;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Tests.CommandLine;

public sealed class CommandsTests
{
    [Fact]
    public void Nothing_serves_with_defaults()
    {
        var serve = GivenSettings.Of(Commands.Parse([]));
        Assert.Empty(serve.Texts);
        Assert.Null(serve.ConfigFile);
    }

    [Fact]
    public void Options_take_the_next_argument_or_what_follows_an_equals_sign()
    {
        var serve = GivenSettings.Of(
            Commands.Parse([
                "--node",
                "node1",
                "--membership=postgres:Host=db;Password=a=b",
                "--weight",
                "-1",
                "--config",
                "x.json",
            ])
        );
        Assert.Equal("node1", serve.Texts["Node"]);
        Assert.Equal("postgres:Host=db;Password=a=b", serve.Texts["Membership"]);
        Assert.Equal("-1", serve.Texts["Weight"]); // form only: the value is checked with the others
        Assert.Equal("x.json", serve.ConfigFile);
    }

    [Theory]
    [InlineData("Join", "", "--join=", "--node", "a")]
    [InlineData("Join", "", "--join", "", "--node", "a")]
    [InlineData("Membership", "redis:db,password=", "--membership=redis:db,password=")]
    [InlineData("Witness", "true", "--witness", "--node", "a")]
    [InlineData("Witness", "false", "--witness=false")]
    [InlineData("Node", "init", "--node", "init")]
    [InlineData("Node", "init", "--node=init")]
    [InlineData("Data", "graindb", "--data", "graindb")]
    [InlineData("Data", "/var/lib/graindb", "--data=/var/lib/graindb")]
    [InlineData("Data", "@home", "--data", "@home")]
    [InlineData("Data", "d", "init", "--data", "d")]
    public void A_value_arrives_as_it_was_typed(string key, string text, params string[] args) =>
        Assert.Equal(text, GivenSettings.Of(Commands.Parse(args)).Texts[key]);

    [Theory]
    [InlineData("--help")]
    [InlineData("-h")]
    [InlineData("--node", "x", "--help")]
    [InlineData("wal", "--help")]
    [InlineData("init", "--nods", "-h")]
    public void Help_is_shown_wherever_it_is_asked_for(params string[] args) => Assert.Equal(Usage.Text, Printed(args));

    [Fact]
    public void Version_is_shown()
    {
        Assert.Equal(Usage.Version, Printed("--version"));
        Assert.Matches(@"^graindb \d+\.\d+\.\d+$", Usage.Version);
    }

    [Fact]
    public void Every_option_stands_in_the_help()
    {
        foreach (var setting in Settings.All.Where(setting => setting.Option is not null))
            Assert.Contains($"{setting.Option} ", Usage.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("inspect")]
    [InlineData("verify")]
    [InlineData("replay")]
    public void Wal_tools_take_a_directory_that_exists(string tool)
    {
        var parsed = Commands.Parse(["wal", tool, "/nowhere/at/all"]);

        Assert.Equal(tool, parsed.CommandResult.Command.Name);
        Assert.Equal(
            "wal: there is no directory '/nowhere/at/all'",
            Assert
                .Throws<StartRefusedException>(() => parsed.Invoke(new() { EnableDefaultExceptionHandler = false }))
                .Message
        );
    }

    public static TheoryData<string[], string> Mistakes =>
        new()
        {
            { ["--nods", "3"], "--nods: unknown option" },
            { ["--NODES", "3"], "--NODES: unknown option" },
            { ["--membrship=postgres:Password=hush"], "--membrship: unknown option" },
            { ["node1"], "'node1': unexpected argument" },
            { ["-n", "3"], "'-n': unexpected argument" },
            { ["--nodes", "3", "4"], "'4': unexpected argument" },
            { ["--nodes"], "--nodes: needs a value" },
            { ["--data", "--nodes", "3"], "--data: needs a value" },
            { ["--nodes", "3", "--nodes", "4"], "--nodes: given twice" },
            { ["--config", "a", "--config=b"], "--config: given twice" },
            { ["--version", "1"], "'1': unexpected argument" },
            { ["--data", "d", "init"], "--data: must not stand before init" },
            { ["init", "--node", "a"], "--node: unknown option" },
            { ["recover", "--node", "a", "--lost"], "--lost: needs a value" },
            { ["wal"], "wal: needs one of inspect, verify, replay" },
            { ["wal", "mend", "x"], "'mend': unexpected argument" },
            { ["wal", "verify"], "Required argument 'DIR' missing for command: 'verify'" },
            { ["wal", "inspect", "/", "more"], "'more': unexpected argument" },
        };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void A_mistake_is_refused_in_one_line(string[] args, string mistake) =>
        Assert.Equal(
            $"{mistake}, --help shows the command line",
            Assert.Throws<StartRefusedException>(() => Commands.Parse(args)).Message
        );

    private static string Printed(params string[] args)
    {
        using var output = new StringWriter();
        Assert.Equal(0, Commands.Parse(args).Invoke(new() { Output = output }));
        return output.ToString().TrimEnd();
    }
}
