using GrainDb.Silo.Exit;
using GrainDb.Silo.Membership;
using Xunit;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>What <c>graindb init</c> does to files that are in its directory.</summary>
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

    private void Init() => Founding.Init(_data.Path, TextWriter.Null, TimeProvider.System);
}
