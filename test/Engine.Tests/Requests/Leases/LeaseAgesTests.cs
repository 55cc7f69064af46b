using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Leases;

public sealed class LeaseAgesTests
{
    private static readonly UInt128 History = new(7, 9);

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    [InlineData(20_000)]
    public void A_successor_reads_no_age_too_high_and_none_much_too_low_from_a_small_row(int leases)
    {
        var random = new Random(leases);
        var renewals = Enumerable
            .Range(0, leases)
            .Select(_ => random.Next(3_600_000))
            .Select(ago => (Version: new Timestamp((ulong)(4_000_000 - ago)), Age: TimeSpan.FromMilliseconds(ago)))
            .ToList();

        var row = LeaseAges.Of(renewals).Encode(History);

        var ages = LeaseAges.Decode(row, History);
        foreach (var (version, age) in renewals)
            Assert.InRange((age - ages.AgeOf(version)).TotalSeconds, 0, Math.Min(5, age.TotalSeconds / 10) + 0.001);
        Assert.Equal(TimeSpan.Zero, ages.AgeOf(renewals.Max(renewal => renewal.Version).Next));
        Assert.InRange(row.Length, 1, 12_000);
    }

    [Fact]
    public void The_row_of_another_history_or_a_later_format_gives_every_lease_its_whole_ttl()
    {
        var (version, age) = (new Timestamp(5), TimeSpan.FromMinutes(1));
        var row = LeaseAges.Of([(version, age)]).Encode(History);

        Assert.Equal(age, LeaseAges.Decode(row, History).AgeOf(version));
        Assert.Equal(TimeSpan.Zero, LeaseAges.Decode(row, History + 1).AgeOf(version));
        Assert.Equal(TimeSpan.Zero, LeaseAges.Decode([2, .. row[1..]], History).AgeOf(version));
    }
}
