using System.Net;
using GrainDb.Api.Access;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Access;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Api.Tests.Admin;

public sealed class JoinTokenRoutesTests : IAsyncLifetime
{
    private const string Path = "/v1/admin/tokens";

    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private FakeJoinTokens _tokens = null!;
    private ApiServer _server = null!;

    private FakeAccess Audit => (FakeAccess)_server.Services.GetRequiredService<IAuditLog>();

    public async ValueTask InitializeAsync()
    {
        _tokens = new FakeJoinTokens(_time);
        _server = await ApiServer.StartAsync(new ApiOptions { RequiresKeys = true }, builder =>
            builder.Services.AddSingleton<TimeProvider>(_time).AddSingleton<IJoinTokens>(_tokens)
        );
        await SignInAsync(Role.Admin);
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Only_the_answer_that_creates_a_token_has_its_secret()
    {
        var response = await CreateAsync("""{"name":"rack2"}""");
        Assert.Equal((HttpStatusCode.Created, true), (response.StatusCode, response.Headers.CacheControl?.NoStore));
        Assert.Equal(FakeJoinTokens.Secret, (await ApiServer.ReadJsonAsync(response)).GetProperty("token").GetString());
        _time.Advance(TimeSpan.FromSeconds(1));
        await CreateAsync("""{"name":"rack3"}""");

        var listed = (await _server.GetJsonAsync(Path)).GetProperty("tokens");

        Assert.Equal(
            ["rack2", "rack3"],
            listed.EnumerateArray().Select(token => token.GetProperty("name").GetString())
        );
        Assert.Equal(
            ["id", "name", "createdAt", "expiresAt"],
            listed[0].EnumerateObject().Select(member => member.Name)
        );
    }

    [Theory]
    [InlineData("null", 24)]
    [InlineData("\"2h\"", 2)]
    [InlineData("\"365d\"", 365 * 24)]
    [InlineData("\"2030-01-01T05:00:00+02:00\"", 3)]
    public async Task A_token_lives_for_a_day_or_as_long_as_asked(string expires, int hours)
    {
        var token = await ApiServer.ReadJsonAsync(await CreateAsync($$"""{"name":"n","expires":{{expires}}}"""));

        Assert.Equal(_time.GetUtcNow().AddHours(hours), token.GetProperty("expiresAt").GetDateTimeOffset());
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"name":""}""")]
    [InlineData("""{"name":"a\nb"}""")]
    [InlineData("""{"name":"n","role":"admin"}""")]
    [InlineData("""{"name":"n","expires":"0s"}""")]
    [InlineData("""{"name":"n","expires":"366d"}""")]
    [InlineData("""{"name":"n","expires":"never"}""")]
    [InlineData("""{"name":"n","expires":"2029-12-31T00:00:00Z"}""")]
    public async Task A_wrong_body_creates_no_token(string body)
    {
        await Problems.AssertIsAsync(await CreateAsync(body), ErrorCode.InvalidRequest);

        Assert.Empty(await _tokens.ListAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task A_token_is_revoked_once_and_the_audit_log_has_each_act()
    {
        await CreateAsync("""{"name":"rack2"}""");
        _tokens.Outage = Failure.NotApplied(ErrorCode.Unavailable, "The members have no majority.");
        await Problems.AssertIsAsync(await CreateAsync("""{"name":"rack3"}"""), ErrorCode.Unavailable);

        Assert.Equal(
            HttpStatusCode.NoContent,
            (await _server.SendAsync(HttpMethod.Delete, $"{Path}/000000000001")).StatusCode
        );
        await Problems.AssertIsAsync(
            await _server.SendAsync(HttpMethod.Delete, $"{Path}/000000000001"),
            ErrorCode.JoinTokenNotFound
        );

        Assert.Equal(
            [
                $"createJoinToken {Path} 201 000000000001 (rack2) until 2030-01-02T00:00:00.000Z",
                $"createJoinToken {Path} 503 (rack3)",
                $"revokeJoinToken {Path}/000000000001 204 ",
                $"revokeJoinToken {Path}/000000000001 404 ",
            ],
            await AuditLinesAsync()
        );
    }

    [Fact]
    public async Task A_secret_in_place_of_the_id_goes_no_further()
    {
        var problem = await Problems.AssertIsAsync(
            await _server.SendAsync(HttpMethod.Delete, $"{Path}/{FakeJoinTokens.Secret}"),
            ErrorCode.JoinTokenNotFound
        );

        Assert.DoesNotContain("gdbjoin_", problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
        Assert.Empty(_tokens.Revocations);
        Assert.Equal([$"revokeJoinToken {Path}/*** 404 "], await AuditLinesAsync());
    }

    [Fact]
    public async Task The_audit_log_shows_that_it_cut_a_long_path()
    {
        var path = $"{Path}/{new string('x', 2000)}";

        using var response = await _server.SendAsync(HttpMethod.Delete, path);

        Assert.Equal([$"revokeJoinToken {path[..1023]}… 404 "], await AuditLinesAsync());
    }

    [Fact]
    public async Task An_operator_cannot_manage_tokens()
    {
        await SignInAsync(Role.Operator);

        await Problems.AssertIsAsync(await CreateAsync("""{"name":"n"}"""), ErrorCode.Forbidden);
        await Problems.AssertIsAsync(await _server.SendAsync(HttpMethod.Get, Path), ErrorCode.Forbidden);
        await Problems.AssertIsAsync(
            await _server.SendAsync(HttpMethod.Delete, $"{Path}/000000000001"),
            ErrorCode.Forbidden
        );
    }

    private Task<HttpResponseMessage> CreateAsync(string body) => _server.SendJsonAsync(HttpMethod.Post, Path, body);

    private async Task SignInAsync(Role role)
    {
        var (key, secret) = ApiKeySecret.Create("test", role, _time);
        await _server
            .Services.GetRequiredService<IApiKeyStore>()
            .TryAddAsync(key, _ => false, TestContext.Current.CancellationToken);
        _server.Client.DefaultRequestHeaders.Authorization = new("Bearer", secret);
    }

    /// <summary>The server may answer before it ends an entry, so this waits for its requests to end.</summary>
    private async Task<IEnumerable<string>> AuditLinesAsync()
    {
        var audit = Audit;
        await _server.StopAsync();
        return audit.Ended.Select(entry => $"{entry.Action} {entry.Target} {entry.Status} {entry.Detail}");
    }
}
