using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Tests.Leader;

public sealed class KeySamplesTests
{
    [Fact]
    public void FewRequestsSayNothing()
    {
        var samples = new KeySamples();
        for (var i = 0; i < 20; i++)
            samples.Note("a"u8);

        Assert.Null(samples.Read());
    }

    [Theory]
    [InlineData(0.8)]
    [InlineData(0.3)]
    public void AHotKeyIsFoundWithAboutItsShare(double share)
    {
        var (samples, random) = (new KeySamples(), new Random(1));
        for (var i = 0; i < 20_000; i++)
            samples.Note(Encoding.UTF8.GetBytes(random.NextDouble() < share ? "hot" : $"k{random.Next(1_000)}"));

        var heat = samples.Read()!;
        Assert.Equal("hot", Encoding.UTF8.GetString(heat.Hottest.Span));
        Assert.InRange(heat.Share, share - 0.15, share + 0.15);
    }

    [Theory]
    [InlineData(KeyspacePartitioning.Hash, "", null)]
    [InlineData(KeyspacePartitioning.Hash, "12345678", null)]
    [InlineData(KeyspacePartitioning.Hash, "12345678k", "k")]
    [InlineData(KeyspacePartitioning.Range, "", null)]
    [InlineData(KeyspacePartitioning.Range, "k", "k")]
    public void TheStartOfAPartitionIsNoHotKey(KeyspacePartitioning partitioning, string hottest, string? expected)
    {
        var key = new RangeHeat(default, Encoding.UTF8.GetBytes(hottest), 1).FindHotKey(partitioning);

        Assert.Equal(expected, key is null ? null : Encoding.UTF8.GetString(key));
    }

    [Fact]
    public void TheMiddleDividesTheRequestsAndNotTheKeys()
    {
        var (samples, random) = (new KeySamples(), new Random(1));
        for (var i = 0; i < 20_000; i++)
            samples.Note(
                Encoding.UTF8.GetBytes($"k{(random.Next(10) == 0 ? random.Next(900) : 900 + random.Next(100)):000}")
            );

        Assert.InRange(
            int.Parse(
                Encoding.UTF8.GetString(samples.Read()!.Middle.Span)[1..],
                System.Globalization.CultureInfo.InvariantCulture
            ),
            920,
            970
        );
    }
}
