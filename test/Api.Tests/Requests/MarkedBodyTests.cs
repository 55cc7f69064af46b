using System.Text;
using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Tests.Requests;

public sealed class MarkedBodyTests
{
    /// <summary>It has 26 bytes in UTF-16 with its mark, and 32 in UTF-8.</summary>
    private const string Json = "\"€€€€€€€€€€\"";

    [Fact]
    public async Task A_required_and_an_optional_body_become_UTF8()
    {
        Assert.Equal(Encoding.UTF8.GetBytes(Json), await JsonBody.ReadBytesAsync(Request(), limit: 32));
        Assert.Equal(Encoding.UTF8.GetBytes(Json), await JsonBody.ReadOptionalBytesAsync(Request(), limit: 32));
    }

    [Fact]
    public async Task The_limit_also_holds_for_the_converted_body()
    {
        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            JsonBody.ReadBytesAsync(Request(), limit: 31).AsTask()
        );

        Assert.Equal(ErrorCode.RequestTooLarge, refusal.Failure.Code);
    }

    private static DefaultHttpContext Request()
    {
        var body = Encoding.Unicode.GetBytes('\uFEFF' + Json);
        return new() { Request = { Body = new MemoryStream(body), ContentLength = body.Length } };
    }
}
