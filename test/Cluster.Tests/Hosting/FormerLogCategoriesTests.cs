using GrainDb.Engine.Jobs;
using GrainDb.Grains.Node;
using Microsoft.Extensions.Logging;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>Settings that name a log category of the last release.</summary>
public sealed class FormerLogCategoriesTests
{
    [Theory]
    [InlineData("GrainDb.Grains.Replicas.ReplicaCare", true)]
    [InlineData("GrainDb.Grains.Replicas", true)]
    [InlineData("GrainDb.Grains.*", true)]
    [InlineData("*.ReplicaCare", true)]
    [InlineData("GrainDb.Grains.*.Other", false)]
    [InlineData("GrainDb.Grains.Hosting", false)]
    public void A_former_category_and_its_beginning_set_the_level_of_the_class_that_moved(
        string category,
        bool isEnabled
    )
    {
        var options = new LoggerFilterOptions();
        options.Rules.Add(new LoggerFilterRule(null, "GrainDb", LogLevel.Error, null));
        options.Rules.Add(new LoggerFilterRule(null, category, LogLevel.Information, null));
        FormerLogCategories.Apply(options);

        using var provider = new EventLog();
        using var factory = new LoggerFactory([provider], options);

        Assert.Equal(isEnabled, factory.CreateLogger<Supervision>().IsEnabled(LogLevel.Information));
    }
}
