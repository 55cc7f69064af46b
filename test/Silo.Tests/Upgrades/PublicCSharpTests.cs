using GrainDb.Grains.Hosting;
using Xunit;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>
/// A program that was compiled against a release runs with today's assemblies. Each release has all public C# of the
/// one before, so the listing of the last one stands for all. <c>GRAINDB_RELEASED_CSHARP</c> names the directory into
/// which a new release was built. Its listing then replaces the old one, if it has every line of that.
/// </summary>
[OnlyInCi]
public sealed class PublicCSharpTests
{
    [Fact]
    public void The_public_CSharp_of_all_releases_is_still_there()
    {
        var listing = Path.Combine(Repository.Root, "test", "Silo.Tests", "Upgrades", "released.csharp.txt");
        var newRelease = Environment.GetEnvironmentVariable("GRAINDB_RELEASED_CSHARP");
        var released = File.ReadAllLines(listing);
        var present = PublicCSharp.List(newRelease ?? AppContext.BaseDirectory);

        Assert.NotEmpty(released);
        var missing = released.Except(present, StringComparer.Ordinal).ToList();
        Assert.True(missing.Count == 0, $"what was released and is missing now:\n{string.Join('\n', missing)}");
        if (newRelease is not null)
            File.WriteAllLines(listing, present);
    }

    [Fact]
    public void Released_programs_find_the_exception_of_a_start_in_its_former_assembly() =>
        Assert.Equal(
            typeof(NodeStartException),
            Type.GetType("GrainDb.Grains.Hosting.NodeStartException, GrainDb.Grains")
        );
}
