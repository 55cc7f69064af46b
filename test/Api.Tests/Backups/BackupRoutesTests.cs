using System.Net;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Backups;

public sealed class BackupRoutesTests : IAsyncLifetime
{
    private ApiServer _server = null!;

    private List<object> Requests => ((FakeBackups)_server.Services.GetRequiredService<IBackups>()).Requests;

    public async ValueTask InitializeAsync() => _server = await ApiServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Requests_begin_jobs_that_can_be_followed()
    {
        using var backup = await _server.SendJsonAsync(HttpMethod.Post, "/v1/admin/backups", "{}");
        using var restore = await _server.SendJsonAsync(
            HttpMethod.Post,
            "/v1/admin/restore",
            """{"from":"monday","at":"1970-01-01T00:00:01Z","keyspace":"a","as":"b"}"""
        );

        Assert.Equal((HttpStatusCode.Accepted, HttpStatusCode.Accepted), (backup.StatusCode, restore.StatusCode));
        Assert.Equal(
            [
                new BackupRequest(null, History: true),
                new RestoreRequest("monday", Timestamp.FromParts(1000, ushort.MaxValue), "a", "b"),
            ],
            Requests
        );
        Assert.Equal(
            "running",
            (await _server.GetJsonAsync(backup.Headers.Location!.OriginalString)).GetProperty("state").GetString()
        );
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"from":"monday","at":"yesterday"}""")]
    [InlineData("""{"from":"monday","at":"0000000000000000"}""")]
    [InlineData("""{"from":"monday","keyspace":"a","as":"b\n"}""")]
    [InlineData("""{"from":"monday","keyspaces":["a"]}""")]
    public async Task A_wrong_restore_does_not_begin(string body)
    {
        using var answer = await _server.SendJsonAsync(HttpMethod.Post, "/v1/admin/restore", body);
        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        Assert.Empty(Requests);
    }
}
