extern alias next;

using GrainDb.Testing;
using Microsoft.AspNetCore.Mvc.Testing;
using Xunit;
using NextIssue = next::GrainDb.Tracker.Issue;

namespace GrainDb.Tracker.Tests;

/// <summary>The tracker and its next release, each a program with its own classes, on one database.</summary>
public sealed class ReleaseTests : IAsyncLifetime
{
    private readonly WebApplicationFactory<Issue> _oldProgram = new();
    private readonly WebApplicationFactory<NextIssue> _nextProgram = new();
    private GrainDbCluster _cluster = null!;
    private HttpClient _old = null!;
    private HttpClient _next = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Nodes => string.Join(',', _cluster.Nodes.Select(node => node.Address));

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync();
        _old = Start(_oldProgram);
        _next = Start(_nextProgram);
    }

    public async ValueTask DisposeAsync()
    {
        await _oldProgram.DisposeAsync();
        await _nextProgram.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Two_releases_change_the_same_issues_and_lose_no_member()
    {
        await Task.WhenAll(Enumerable.Range(0, 40).Select(WriteAsync));

        var issues = await _next.GetFromJsonAsync<next::GrainDb.Tracker.IssueList>(
            "/issues?status=Closed&limit=100",
            Token
        );
        var seenByOld = await _old.GetFromJsonAsync<IssueList>("/issues?status=Closed&limit=100", Token);
        Assert.Equal(40, issues!.Issues.Count);
        Assert.All(issues.Issues, issue =>
        {
            Assert.Equal(["before", "during"], issue.Labels);
            Assert.Equal($"For {issue.Assignee}", issue.Summary);
        });
        Assert.Equal(issues.Issues.Select(issue => issue.Summary), seenByOld!.Issues.Select(issue => issue.Title));

        async Task WriteAsync(int writer)
        {
            var id = await CreateAsync(writer % 2 == 0 ? _old : _next, $"user{writer}");
            await LabelAsync(id, "before");
            await Task.WhenAll(CloseAsync(id), LabelAsync(id, "during"));
        }
    }

    private static async Task<long> CreateAsync(HttpClient release, string assignee)
    {
        var form = new IssueForm($"For {assignee}", Assignee: assignee);
        using var answer = await release.PostAsJsonAsync("/issues", form, Token);
        return (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<Issue>(Token))!.Id;
    }

    private async Task LabelAsync(long id, string label)
    {
        using var answer = await _next.PutAsync($"/issues/{id}/labels/{label}", content: null, Token);
        answer.EnsureSuccessStatusCode();
    }

    private async Task CloseAsync(long id)
    {
        using var answer = await _old.PostAsync($"/issues/{id}/close", content: null, Token);
        answer.EnsureSuccessStatusCode();
    }

    private HttpClient Start<T>(WebApplicationFactory<T> program)
        where T : class =>
        program.WithWebHostBuilder(host => host.UseSetting("ConnectionStrings:graindb", Nodes)).CreateClient();
}
