using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Clustering;

public sealed class EmbeddedSizeTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory().FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Nodes_that_are_wanted_again_are_remembered_until_they_take_ranges()
    {
        Start("--nodes", "5");
        Assert.Equal(3, Start("--nodes", "3").Wanted);
        Assert.Equal(4, Start("--nodes", "5").WantedAgainFrom);

        // The process was killed before it told them.
        Assert.Equal(4, Start("--nodes", "5").WantedAgainFrom);
        Assert.Equal(4, Start().WantedAgainFrom);

        EmbeddedSize.KeepAll(_directory);

        var size = Start();
        Assert.Equal((5, null, null), (size.Nodes, size.Wanted, size.WantedAgainFrom));
    }

    /// <summary>
    /// The process was killed after the cluster had removed the node, and before its files were deleted.
    /// </summary>
    [Theory]
    [InlineData("5", 5)]
    [InlineData("3", 4)]
    [InlineData(null, 4)]
    public void A_node_that_was_removed_is_deleted_before_the_next_start(string? nodes, int expected)
    {
        Start("--nodes", "5");
        Start("--nodes", "3");
        var (staying, removed) = (CreateNode("node4"), CreateNode("node5"));
        EmbeddedSize.NoteRemoved(_directory, ["node5"]);

        var size = Start(nodes is null ? [] : ["--nodes", nodes]);

        Assert.Equal((expected, null), (size.Nodes, size.Removed));
        Assert.Equal((true, false), (Directory.Exists(staying), Directory.Exists(removed)));
        Assert.Equal(5, size.AtCreation);
    }

    /// <summary>It was noticed only when the node was wanted again, so it is not one too many.</summary>
    [Fact]
    public void A_removed_node_that_is_wanted_again_begins_anew()
    {
        Start("--nodes", "5");
        Start("--nodes", "3");
        Start("--nodes", "5");
        var removed = CreateNode("node5");
        EmbeddedSize.NoteRemoved(_directory, ["node5"]);

        Assert.Equal(5, Start().Nodes);
        Assert.False(Directory.Exists(removed));
    }

    private string CreateNode(string name)
    {
        var directory = Path.Combine(_directory, name);
        Directory.CreateDirectory(directory);
        File.WriteAllText(Path.Combine(directory, "file"), "");
        return directory;
    }

    private EmbeddedSize Start(params string[] args)
    {
        var serve = GivenSettings.Of(Commands.Parse([.. args, "--data", _directory]));
        return EmbeddedSize.Prepare(
            Assert.IsType<EmbeddedOptions>(ServerOptionsReader.Read(new ConfigurationBuilder().Build(), serve.Texts))
        );
    }
}
