using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Api.Tests.Serving;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Api.Tests.Requests;

public sealed class TransitRoomTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly TransitRoom _room;

    public TransitRoomTests() => _room = new TransitRoom(100, _time);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_long_body_gets_429_while_another_has_the_room(bool isChunked)
    {
        await using var server = await ApiServer.StartAsync(new ApiOptions { TransitBytes = 4096 });
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Store.Gate = gate.Task;
        var first = PutAsync();
        await server.Store.Arrived.Task;

        await Problems.AssertIsAsync(await PutAsync(), ErrorCode.Overloaded);

        gate.SetResult();
        Assert.True((await first).IsSuccessStatusCode);
        Assert.True((await PutAsync()).IsSuccessStatusCode);

        Task<HttpResponseMessage> PutAsync() => server.SendAsync(HttpMethod.Put, "/v1/kv/default/a", request =>
            {
                request.Content = new ByteArrayContent(new byte[20_000]);
                request.Headers.Add(KeyRequest.TimeoutHeader, "60s");
                request.Headers.TransferEncodingChunked = isChunked;
            });
    }

    [Fact]
    public async Task A_request_above_the_limit_runs_alone()
    {
        Assert.True(await _room.TakeAsync(500));
        var next = _room.TakeAsync(1).AsTask();
        Assert.False(next.IsCompleted);

        _room.Give(500);

        Assert.True(await next);
    }

    [Fact]
    public async Task A_body_without_a_length_needs_room_only_when_it_is_long()
    {
        Assert.True(await _room.TakeAsync(100));
        var body = new OpenEndedBody(_room);
        await body.ContinueAsync(1000);

        var longer = body.ContinueAsync(20_000).AsTask();
        _time.Advance(TransitRoom.LongestWait);

        var refusal = (await Assert.ThrowsAsync<GrainDbException>(() => longer)).Failure;
        Assert.Equal((ErrorCode.Overloaded, Outcome.NotApplied, 0L), (refusal.Code, refusal.Outcome, body.Taken));
    }

    [Fact]
    public async Task A_small_request_does_not_overtake_a_large_one_until_that_gives_up()
    {
        Assert.True(await _room.TakeAsync(60));
        var large = _room.TakeAsync(60).AsTask();
        _time.Advance(TransitRoom.LongestWait / 2);
        var small = _room.TakeAsync(40).AsTask();
        Assert.False(small.IsCompleted);

        _time.Advance(TransitRoom.LongestWait / 2);

        Assert.Equal((false, true), (await large, await small));
        _room.Give(60);
        _room.Give(40);
        Assert.True(_room.TakeAsync(500).AsTask().IsCompletedSuccessfully); // nothing stayed taken
    }
}
