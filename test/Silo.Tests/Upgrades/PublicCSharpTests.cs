using System.Runtime.CompilerServices;
using Xunit;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>
/// A program that was compiled against the last release runs with today's assemblies. <c>GRAINDB_WRITE_CSHARP</c>, set
/// to the directory where that release was built, writes its listing anew.
/// </summary>
public sealed class PublicCSharpTests
{
    private const string WriteVariable = "GRAINDB_WRITE_CSHARP";

    [Fact]
    public void The_public_CSharp_of_the_last_release_is_still_there()
    {
        if (Environment.GetEnvironmentVariable(WriteVariable) is { Length: > 0 } directory)
            File.WriteAllLines(ListingPath(), PublicCSharp.List(directory));

        var released = File.ReadAllLines(ListingPath());
        Assert.NotEmpty(released);
        var missing = released.Except(PublicCSharp.List(AppContext.BaseDirectory)).ToList();
        Assert.True(
            missing.Count == 0,
            $"what {ReleaseData.Release} had and is missing today:\n{string.Join('\n', missing)}"
        );
    }

    private static string ListingPath([CallerFilePath] string test = "") =>
        Path.Combine(Path.GetDirectoryName(test)!, ReleaseData.Release + ".csharp.txt");
}
