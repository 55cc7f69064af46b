using GrainDb.Grains.Node;
using Xunit;

namespace GrainDb.Silo.Tests.Telemetry;

/// <summary>Only the program has all the assemblies whose classes have moved.</summary>
public sealed class MovedLogCategoriesTests
{
    private static readonly string[] Assemblies = ["GrainDb.Engine", "GrainDb.Grains", "GrainDb.Membership", "graindb"];

    [Fact]
    public void Every_class_that_moved_is_where_the_table_says() =>
        Assert.All(FormerLogCategories.Moved, moved =>
            Assert.Contains(Assemblies, assembly => Type.GetType($"{moved.Now}, {assembly}") is not null)
        );
}
