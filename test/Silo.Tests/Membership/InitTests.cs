using GrainDb.Membership;
using GrainDb.Membership.Starting;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>What <c>init</c> and <c>migrate-membership</c> do to files that are in their directory.</summary>
public sealed class InitTests : IDisposable
{
    private readonly TemporaryDirectory _data = new();

    public void Dispose() => _data.Dispose();

    [Theory]
    [InlineData("admin.key")]
    [InlineData("join.token")]
    [InlineData("ca.pem")]
    public void A_file_of_another_cluster_stays(string name)
    {
        File.WriteAllText(_data[name], "of a cluster that runs");

        var refusal = Assert.Throws<StartRefusedException>(Init);

        Assert.Contains($"would overwrite {name} ", refusal.Message, StringComparison.Ordinal);
        Assert.Throws<StartRefusedException>(Init);
        Assert.Equal("of a cluster that runs", File.ReadAllText(_data[name]));
    }

    [Fact]
    public void An_init_that_did_not_finish_can_be_repeated()
    {
        Directory.CreateDirectory(_data["ca.pem.tmp"]); // so the last of the operator's files cannot be written
        Assert.ThrowsAny<IOException>(Init);
        Assert.True(File.Exists(_data["admin.key"]));
        Assert.False(Founding.IsPrepared(_data.Path));
        Directory.Delete(_data["ca.pem.tmp"]);

        Init();

        Assert.True(Founding.IsPrepared(_data.Path));
    }

    [Theory]
    [InlineData("admin.key")]
    [InlineData("join.token")]
    [InlineData("ca.pem")]
    public void An_init_that_did_not_finish_permits_no_overwriting_of_later_files(string name)
    {
        Init();
        File.Move(_data["founding"], _data["founding.new"]);
        Founding.Init(_data["other"], TextWriter.Null, TimeProvider.System);
        File.Copy(_data[$"other/{name}"], _data[name], overwrite: true);

        var refusal = Assert.Throws<StartRefusedException>(Init);

        Assert.Contains($"would overwrite {name} ", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(File.ReadAllText(_data[$"other/{name}"]), File.ReadAllText(_data[name]));
    }

    [Theory]
    [InlineData("join.token")]
    [InlineData("ca.pem")]
    public void A_migration_keeps_an_earlier_file_and_says_where(string name)
    {
        Directory.CreateDirectory(_data["a"]);
        File.WriteAllText(_data["a/node.json"], "{}");
        File.WriteAllText(_data[name], "of a cluster that runs");
        using var output = new StringWriter();

        Founding.Migrate(_data.Path, "a", output, TimeProvider.System);

        Assert.Equal("of a cluster that runs", File.ReadAllText(_data[name + ".old1"]));
        Assert.Contains($"is now {_data[name]}.old1", output.ToString(), StringComparison.Ordinal);
        Assert.True(File.Exists(_data[name]));
    }

    private void Init() => Founding.Init(_data.Path, TextWriter.Null, TimeProvider.System);
}
