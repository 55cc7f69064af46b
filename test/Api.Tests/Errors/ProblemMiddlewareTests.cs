using System.Text.Json;
using GrainDb.Api.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Testing;

namespace GrainDb.Api.Tests.Errors;

public sealed class ProblemMiddlewareTests
{
    [Fact]
    public async Task The_log_has_the_trace_id_of_an_unexpected_error()
    {
        using var body = new MemoryStream();
        var log = new FakeLogger<ProblemMiddleware>();

        await new ProblemMiddleware(_ => throw new InvalidOperationException(), log).InvokeAsync(
            new DefaultHttpContext { Response = { Body = body } }
        );

        var id = JsonElement.Parse(body.ToArray()).GetProperty("traceId").GetString()!;
        Assert.Matches("^[0-9a-f]{32}$", id);
        Assert.Contains(id, log.LatestRecord.Message, StringComparison.Ordinal);
    }
}
