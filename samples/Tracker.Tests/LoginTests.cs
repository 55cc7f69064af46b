using System.Net;
using GrainDb.Client;
using GrainDb.Testing;
using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Options;
using Xunit;

namespace GrainDb.Tracker.Tests;

public sealed class LoginTests(LoginTests.Running tracker) : IClassFixture<LoginTests.Running>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Keyspace<User> Users =>
        tracker.Db.Keyspace<User>("tracker").WithUnique("email", "users/", [user => user.Email.ToLowerInvariant()]);

    [Fact]
    public async Task Nobody_takes_the_name_or_the_address_of_another_user()
    {
        Assert.Equal(HttpStatusCode.OK, await SignUpAsync("ada", "ada@example.com", "analytical"));

        using var deletion = await tracker.Http.DeleteAsync("/users/ada", Token);
        Assert.Equal(HttpStatusCode.Conflict, await SignUpAsync("ada", "eve@example.com", "eavesdrop"));
        Assert.Equal(HttpStatusCode.Conflict, await SignUpAsync("eve", "ADA@example.com", "eavesdrop"));
        Assert.Equal(HttpStatusCode.BadRequest, await SignUpAsync("Ada", "eve@example.com", "eavesdrop"));
        Assert.Equal(HttpStatusCode.BadRequest, await SignUpAsync(new('e', 5000), "eve@example.com", "eavesdrop"));

        Assert.Equal(HttpStatusCode.Unauthorized, await LogInAsync("ada@example.com", "eavesdrop"));
        Assert.Equal(HttpStatusCode.Unauthorized, await LogInAsync("eve@example.com", "eavesdrop"));
        Assert.Equal(HttpStatusCode.OK, await LogInAsync("Ada@example.com", "analytical"));
    }

    [Fact]
    public async Task A_user_from_before_the_passwords_cannot_log_in()
    {
        await Users.PutAsync("users/bob", new("bob", "bob@example.com", PasswordHash: null), null, Token);

        Assert.Equal(HttpStatusCode.Unauthorized, await LogInAsync("bob@example.com", "anything"));
    }

    [Fact]
    public async Task A_short_password_with_a_weak_hash_still_logs_in_and_gets_a_strong_hash()
    {
        var weak = new PasswordHasher<string>(Options.Create(new PasswordHasherOptions { IterationCount = 10 }));
        await Users.PutAsync("users/dan", new("dan", "dan@example.com", weak.HashPassword("", "short")), null, Token);

        Assert.Equal(HttpStatusCode.OK, await LogInAsync("dan@example.com", "short"));

        var stored = (await Users.GetAsync("users/dan", Token))!.Value.PasswordHash!;
        var verified = new PasswordHasher<string>().VerifyHashedPassword("", stored, "short");
        Assert.Equal(PasswordVerificationResult.Success, verified);
    }

    private async Task<HttpStatusCode> SignUpAsync(string name, string email, string password)
    {
        using var answer = await tracker.Http.PutAsJsonAsync($"/users/{name}", new UserForm(email, password), Token);
        return answer.StatusCode;
    }

    private async Task<HttpStatusCode> LogInAsync(string email, string password)
    {
        using var answer = await tracker.Http.PostAsJsonAsync("/login", new LoginForm(email, password), Token);
        return answer.StatusCode;
    }

    /// <summary>One tracker with its database for all tests of the class.</summary>
    public sealed class Running : IAsyncLifetime
    {
        private readonly WebApplicationFactory<Issue> _program = new();
        private GrainDbCluster _cluster = null!;

        public GrainDbClient Db { get; private set; } = null!;

        public HttpClient Http { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            _cluster = await GrainDbCluster.StartAsync();
            var nodes = string.Join(',', _cluster.Nodes.Select(node => node.Address));
            Db = new(nodes);
            Http = _program
                .WithWebHostBuilder(host => host.UseSetting("ConnectionStrings:graindb", nodes))
                .CreateClient();
        }

        public async ValueTask DisposeAsync()
        {
            Db.Dispose();
            await _program.DisposeAsync();
            await _cluster.DisposeAsync();
        }
    }
}
