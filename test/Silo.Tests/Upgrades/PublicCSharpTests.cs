using GrainDb.Grains.Hosting;
using Xunit;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>
/// A program that was compiled against a release runs with today's assemblies. <c>GRAINDB_WRITE_CSHARP</c>, set to
/// <c>RELEASE=DIRECTORY</c>, writes the listing of the release that was built into that directory.
/// </summary>
[OnlyInCi]
public sealed class PublicCSharpTests
{
    private static readonly Lazy<IReadOnlyList<string>> Today = new(() => PublicCSharp.List(AppContext.BaseDirectory));

    [Theory]
    [InlineData("1969709")]
    [InlineData("5468e57a")]
    [InlineData("c5bed4e8")]
    [InlineData("6d7058cc")]
    [InlineData("f052d72b")]
    [InlineData("947b2bd7")]
    public void The_public_CSharp_of_a_release_is_still_there(string release)
    {
        var listing = Path.Combine(Repository.Root, "test", "Silo.Tests", "Upgrades", $"{release}.csharp.txt");
        if (
            Environment.GetEnvironmentVariable("GRAINDB_WRITE_CSHARP")?.Split('=', 2) is [var named, var directory]
            && named == release
        )
            File.WriteAllLines(listing, PublicCSharp.List(directory));

        var released = File.ReadAllLines(listing);
        Assert.NotEmpty(released);
        var missing = released.Except(Today.Value, StringComparer.Ordinal).ToList();
        Assert.True(missing.Count == 0, $"what {release} had and is missing today:\n{string.Join('\n', missing)}");
    }

    [Fact]
    public void Released_programs_find_the_exception_of_a_start_in_its_former_assembly() =>
        Assert.Equal(
            typeof(NodeStartException),
            Type.GetType("GrainDb.Grains.Hosting.NodeStartException, GrainDb.Grains")
        );
}
