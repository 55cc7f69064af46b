using GrainDb.Testing;
using Microsoft.AspNetCore.Mvc.Testing;
using Xunit;

namespace GrainDb.Tracker.Tests;

public sealed class TrackerTests
{
    [Fact]
    public async Task The_list_shows_the_most_urgent_issue_first_also_after_a_node_has_died()
    {
        var token = TestContext.Current.CancellationToken;
        await using var cluster = await GrainDbCluster.StartAsync();
        var nodes = string.Join(',', cluster.Nodes.Select(node => node.Address));
        await using var factory = new WebApplicationFactory<Issue>();
        using var http = factory
            .WithWebHostBuilder(host => host.UseSetting("ConnectionStrings:graindb", nodes))
            .CreateClient();
        await http.PostAsJsonAsync("/issues", new IssueForm("Typo", Priority.Low), token);
        await http.PostAsJsonAsync("/issues", new IssueForm("Crash", Priority.High), token);

        await cluster.KillAsync(cluster.Nodes[0]);

        var list = await http.GetFromJsonAsync<IssueList>("/issues", token);
        Assert.Equal(["Crash", "Typo"], list!.Issues.Select(issue => issue.Title));
        Assert.Equal("Healthy", await http.GetStringAsync("/health", token));
    }
}
