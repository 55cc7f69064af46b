namespace GrainDb.Silo.Tests.Access;

/// <summary>The server's part of the console. <c>test/Console</c> tests the pages in a browser.</summary>
[Collection(nameof(ClosedServer))]
public sealed class ConsoleTests(ClosedServer server)
{
    [Fact]
    public async Task Every_file_of_the_console_needs_no_key_and_other_paths_below_it_do()
    {
        var page = await server.SendAsync(null, "GET /console");
        Assert.Contains("<body data-requires-key>", page.Text, StringComparison.Ordinal);
        Assert.Contains("default-src 'none'; script-src 'self';", page.Headers, StringComparison.Ordinal);

        var folder = Path.Combine(Repository.Root, "src", "Api", "Console");
        foreach (
            var file in Directory
                .GetFiles(folder, "*", SearchOption.AllDirectories)
                .Where(file => Path.GetExtension(file) is ".js" or ".css" or ".svg")
        )
        {
            var reply = await server.SendAsync(
                null,
                $"GET /console/{Path.GetRelativePath(folder, file).Replace('\\', '/')}"
            );
            Assert.Equal(await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken), reply.Text);
        }

        foreach (var line in new[] { "GET /console/nothing.js", "POST /console" })
            Assert.Equal((line, 401), (line, (await server.SendAsync(null, line)).Status));
    }

    [Fact]
    public async Task A_key_learns_its_own_role_and_scopes()
    {
        var scoped = (
            await server.SendAsync(
                await server.CreateAsync("writer", "'keyspaces':[{'name':'shop','prefix':'a'}]"),
                "GET /v1/whoami"
            )
        ).Json;
        Assert.Equal(
            ("writer", """[{"name":"shop","prefix":"a"}]"""),
            ((string?)scoped["role"], scoped["keyspaces"]?.ToJsonString())
        );

        var admin = (await server.SendAsync(server.Admin, "GET /v1/whoami")).Json;
        Assert.Equal("admin", (string?)admin["role"]);
        Assert.Null(admin["keyspaces"]);
    }
}
