using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Nodes;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Cluster.Tests.Nodes;

public sealed class SharedSettingsTests
{
    [Fact]
    public void A_difference_names_the_setting_and_the_nodes_but_none_of_an_earlier_version()
    {
        var (usual, small) = (Of(_ => { }), Of(node => node.MaxValueBytes = 1000));

        Assert.Equal(
            ["MaxValueBytes must be the same on every node, but is 1048576 on a, b; 1000 on c"],
            SettingDifferences.Describe([("c", small), ("b", usual), ("old", null), ("a", usual)])
        );
        Assert.Empty(SettingDifferences.Describe([("a", usual), ("old", null)]));
    }

    [Fact]
    public void Services_are_compared_without_their_order_and_are_not_shown()
    {
        var pick = new HttpServiceOptions(
            "pick",
            new Uri("https://shop.example/secret"),
            new Dictionary<string, string?> { ["do"] = "undo" }
        );
        var pay = pick with { Name = "pay" };
        var bare = pick with { Actions = new Dictionary<string, string?>() };

        Assert.Equal(Services(pick, pay), Services(pay, pick));
        Assert.NotEqual(Services(pick), Services(pick with { QuotedKeys = true }));
        Assert.NotEqual(Services(pick), Services(pick with { Url = new Uri("https://shop.example/other") }));
        Assert.NotEqual(Services(bare), Services(bare with { Url = new Uri("https://shop.example/other") }));
        Assert.DoesNotContain("secret", Services(pick), StringComparison.Ordinal);

        static string Services(params HttpServiceOptions[] services) =>
            Of(node => node.SagaHttp = SagaHttpOptions.None with { Services = services })["SagaServices"];
    }

    [Fact]
    public void Nodes_with_a_schedule_compare_the_encryption_and_the_storage_account_without_showing_them()
    {
        var encrypting = Saving("s3://bucket", "aws:kms=hush", account: null);
        var released = encrypting.Where(pair => pair.Key != "S3Encryption").ToDictionary();

        Assert.Matches(
            "^S3Encryption must .* #\\w+ on a; none on b$",
            Differ(encrypting, Saving("s3://bucket", null, null))
        );
        Assert.Matches(
            "^Backups must",
            Differ(Saving("azure://shop", null, "live"), Saving("azure://shop", null, "hush"))
        );
        Assert.Empty(SettingDifferences.Describe([("a", encrypting), ("old", released)]));

        static IReadOnlyDictionary<string, string> Saving(string place, string? encryption, string? account) =>
            Of(
                node =>
                    (node.BackupDirectory, node.BackupEvery, node.S3Encryption) = (
                        place,
                        TimeSpan.FromHours(1),
                        encryption
                    ),
                account
            );

        static string Differ(IReadOnlyDictionary<string, string> a, IReadOnlyDictionary<string, string> b)
        {
            var difference = Assert.Single(SettingDifferences.Describe([("a", a), ("b", b)]));
            Assert.DoesNotMatch("hush", difference);
            return difference;
        }
    }

    [Fact]
    public void Every_setting_that_the_manual_wants_the_same_on_every_node_is_compared()
    {
        var named = File.ReadLines(Path.Combine(Repository.Root, "docs", "operations", "settings.md"))
            .Where(line => line.StartsWith('|') && line.Contains("the same on every node", StringComparison.Ordinal))
            .Select(line => line.Split('`')[1])
            .ToList();

        Assert.NotEmpty(named);
        Assert.Empty(named.Except(Of(_ => { }).Keys));
    }

    [LongFact]
    public async Task All_nodes_log_a_difference_and_its_end()
    {
        using var directory = new TestDirectory();
        var differs = true;
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (name, services) => services.Node.MaxValueBytes = differs && name == "Silo_2" ? 1000 : 2000
        );
        await AllLogAsync([0, 1, 2], 1210, "MaxValueBytes", "2000 on Silo_0, Silo_1; 1000 on Silo_2");

        differs = false;
        await cluster.StopAsync(2);
        await cluster.RestartAsync(2);

        await AllLogAsync([0, 1], 1211);
        var nodes = await cluster.View(0).GetNodesAsync(TestContext.Current.CancellationToken);
        Assert.All(nodes, node => Assert.Equal("2000", node.Settings!["MaxValueBytes"]));

        Task AllLogAsync(int[] indexes, int id, params string[] words) =>
            cluster.UntilAsync(() => Task.FromResult(indexes.All(node => cluster.HasLogged(node, id, words))));
    }

    private static IReadOnlyDictionary<string, string> Of(Action<NodeOptions> change, string? account = null)
    {
        var node = new NodeOptions
        {
            Name = "a",
            DataDirectory = "",
            BootstrapNodes = ["a"],
        };
        change(node);
        return SharedSettings.Of(node, account);
    }
}
