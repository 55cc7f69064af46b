using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Nodes;
using GrainDb.Shared.Admission;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Api.Tests.Telemetry;

/// <summary>Which operations wait for room, and what they get then. Time passes only when a test says so.</summary>
public sealed class OperationsTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly ServiceProvider _services;
    private readonly Operations _operations;
    private readonly Connections _connections = new();
    private readonly List<(TaskCompletionSource<Failure?> Answer, Task Done)> _running = [];

    public OperationsTests()
    {
        _services = new ServiceCollection()
            .AddSingleton<TimeProvider>(_time)
            .AddGrainDbApi(new ApiOptions { Connections = _connections })
            .BuildServiceProvider();
        _operations = _services.GetRequiredService<Operations>();
    }

    public void Dispose() => _services.Dispose();

    [Fact]
    public async Task An_operation_waits_for_room_among_those_of_its_name_and_keeps_the_rest_of_its_time()
    {
        Fill();
        var (waiting, context) = Send("put");
        await Send("get").Done;
        Assert.False(waiting.IsCompleted);
        Assert.True(_connections.IsHeld);

        _time.Advance(TimeSpan.FromMilliseconds(30));
        await EndAsync(0, failure: null);

        await waiting;
        Assert.Equal(TimeSpan.FromMilliseconds(9970), RequestTimeout.Read(context.Request.Headers));
    }

    [Fact]
    public async Task An_operation_is_refused_after_half_of_its_time_and_counted()
    {
        Fill();
        var (waiting, context) = Send("put", timeout: "60ms");

        _time.Advance(TimeSpan.FromMilliseconds(30));

        await waiting;
        Assert.Equal(StatusCodes.Status429TooManyRequests, context.Response.StatusCode);
        Assert.Equal(1, _services.GetRequiredService<OverloadRefusals>().Total);
    }

    [Fact]
    public async Task Under_overload_what_waits_is_refused_and_further_operations_do_not_wait()
    {
        Fill();
        var (waiting, context) = Send("put", isHeld: true);
        for (var tick = 0; tick < 6; tick++)
        {
            // The put that ends shows that they are not stalled, and its refusal keeps the limit from growing.
            _connections.Count += 400;
            await EndAsync(tick, Failure.NotApplied(ErrorCode.Overloaded, "Full."));
            (waiting, context) = Send("put", isHeld: true);
            _time.Advance(AdmissionQueue.TickPeriod);
        }

        await waiting;
        Assert.Equal(StatusCodes.Status429TooManyRequests, context.Response.StatusCode);
        Assert.True(Send("put", isHeld: true).Done.IsCompleted);
    }

    [Theory]
    [InlineData("/v1/txn")]
    [InlineData("/v1/txn/a/commit")]
    [InlineData("/v1/txn/a/rollback")]
    [InlineData("/v1/txn/a/keepalive")]
    public async Task A_request_of_a_transaction_is_not_kept_out_by_other_operations(string path)
    {
        await using var server = await ApiServer.StartAsync(new ApiOptions { MaxConcurrentOperations = 1 });
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Store.Gate = gate.Task;
        var other = server.SendAsync(HttpMethod.Get, "/v1/kv/default/a");
        await server.Store.Arrived.Task;
        server.Store.Gate = Task.CompletedTask;

        using var answer = await server.SendAsync(HttpMethod.Post, path);

        gate.SetResult();
        await other;
        Assert.NotEqual(StatusCodes.Status429TooManyRequests, (int)answer.StatusCode);
    }

    private void Fill()
    {
        for (var put = 0; put < Operations.LeastRunning; put++)
        {
            var answer = new TaskCompletionSource<Failure?>();
            _running.Add((answer, _operations.Endpoint("put", _ => new(answer.Task))(new DefaultHttpContext())));
        }
    }

    private Task EndAsync(int put, Failure? failure)
    {
        _running[put].Answer.SetResult(failure);
        return _running[put].Done;
    }

    private (Task Done, HttpContext Context) Send(string name, string timeout = "10s", bool isHeld = false)
    {
        var context = new DefaultHttpContext();
        context.Request.Headers[RequestTimeout.Header] = timeout;
        var answer = isHeld ? new TaskCompletionSource<Failure?>().Task : Task.FromResult<Failure?>(null);
        return (_operations.Endpoint(name, _ => new(answer))(context), context);
    }

    private sealed class Connections : IWaitingConnections
    {
        public int Count { get; set; }

        public bool IsHeld { get; private set; }

        public void HoldBack(bool isOverloaded) => IsHeld = true;
    }
}
