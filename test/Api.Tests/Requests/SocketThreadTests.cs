using System.Buffers;
using System.IO.Pipelines;
using GrainDb.Api.Changes;
using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Tests.Requests;

/// <summary>A thread of its own stands for the one that serves sockets.</summary>
public sealed class SocketThreadTests
{
    [Theory]
    [InlineData("GET", "/v1/kv/default/k", true)]
    [InlineData("GET", "/v1/kv/default/a%2fb?consistency=eventual", true)]
    [InlineData("GET", "/v1/kv/default?limit=10", false)]
    [InlineData("HEAD", "/v1/kv/default/k", false)]
    [InlineData("PUT", "/v1/kv/default/k", false)]
    [InlineData("DELETE", "/v1/kv/default/k", false)]
    [InlineData("GET", "/v1/history/default/k", false)]
    [InlineData("GET", "/v1/txn/t/kv/default/k", true)]
    [InlineData("GET", "/v1/txn/t/kv/default?limit=10", false)]
    [InlineData("PUT", "/v1/txn/t/kv/default/k", false)]
    [InlineData("GET", "/v1/watch/default", false)]
    [InlineData("POST", "/v1/transact", false)]
    [InlineData("GET", "/metrics", false)]
    [InlineData("GET", "/dashboard", false)]
    public async Task Only_reads_of_a_key_stay_on_it(string method, string target, bool stays)
    {
        var where = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var context = Context(method, target);
        var middleware = new SocketThreadMiddleware(_ =>
        {
            where.SetResult(!Thread.CurrentThread.IsThreadPoolThread);
            return Task.CompletedTask;
        });

        await OnThreadOfItsOwn(() => middleware.InvokeAsync(context));

        Assert.Equal(stays, await where.Task);
    }

    [Theory]
    [InlineData(200, true)]
    [InlineData(2000, false)]
    [InlineData(null, false)]
    public async Task Only_a_short_begin_stays_on_it_while_it_reads_its_body(int? announced, bool stays)
    {
        var body = new Pipe();
        await body.Writer.WriteAsync(new byte[announced ?? 200], TestContext.Current.CancellationToken);
        await body.Writer.CompleteAsync();
        var context = Context("POST", "/v1/txn");
        context.Features.Set<IRequestBodyPipeFeature>(new Body(body.Reader));
        context.Request.ContentLength = announced;
        var hasStayed = !stays;
        var middleware = new SocketThreadMiddleware(async request =>
        {
            await BodyReader.ReadAsync(request, limit: 2000, ErrorCode.RequestTooLarge);
            hasStayed = !Thread.CurrentThread.IsThreadPoolThread;
        });

        await OnThreadOfItsOwn(() => middleware.InvokeAsync(context));

        Assert.Equal(stays, hasStayed);
    }

    /// <summary>
    /// The pool may be done with its part before the socket's thread has looked whether it must wait. Of so many
    /// requests some meet that.
    /// </summary>
    [Fact]
    public async Task None_of_many_stays_on_it_however_quick_the_pool_is()
    {
        const int Many = 100_000;
        var stayed = 0;
        var middleware = new SocketThreadMiddleware(_ =>
        {
            if (!Thread.CurrentThread.IsThreadPoolThread)
                Interlocked.Increment(ref stayed);
            return Task.CompletedTask;
        });
        var context = Context("PUT", "/v1/kv/default/k");

        await OnThreadOfItsOwn(() =>
            Task.WhenAll([.. Enumerable.Range(0, Many).Select(_ => middleware.InvokeAsync(context))])
        );

        Assert.Equal(0, stayed);
    }

    [Fact]
    public async Task What_is_in_the_pool_goes_on_at_once()
    {
        var thread = 0;
        var middleware = new SocketThreadMiddleware(_ =>
        {
            thread = Environment.CurrentManagedThreadId;
            return Task.CompletedTask;
        });

        Assert.True(
            await Task.Run(
                () =>
                {
                    var running = middleware.InvokeAsync(Context("PUT", "/v1/kv/default/k"));
                    return running.IsCompleted && thread == Environment.CurrentManagedThreadId;
                },
                TestContext.Current.CancellationToken
            )
        );
    }

    [Theory]
    [InlineData(3)]
    [InlineData(null)]
    public async Task Who_waited_for_a_body_leaves_it(int? announced)
    {
        var body = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        var context = Context("PUT", "/v1/kv/default/k");
        context.Features.Set<IRequestBodyPipeFeature>(new Body(body.Reader));
        context.Request.ContentLength = announced;
        var reading = ReadAsync(context);
        Assert.False(reading.IsCompleted);

        await OnThreadOfItsOwn(async () =>
        {
            await body.Writer.WriteAsync(new byte[] { 1, 2, 3 }, CancellationToken.None);
            await body.Writer.CompleteAsync();
        });

        var (bytes, isInPool) = await reading;
        Assert.Equal([1, 2, 3], bytes);
        Assert.True(isInPool);
    }

    [Fact]
    public Task A_list_that_waited_for_its_reader_leaves_it() =>
        AssertLeavesAfterSlowReaderAsync(async context =>
        {
            await using var writer = new PacedJsonWriter(context);
            writer.Json.WriteStringValue("item");
            await writer.FlushAsync().ConfigureAwait(false);
            return Thread.CurrentThread.IsThreadPoolThread;
        });

    [Fact]
    public Task A_feed_that_waited_for_its_reader_leaves_it() =>
        AssertLeavesAfterSlowReaderAsync(async context =>
        {
            using var events = new EventStream(context, request: null!, TimeProvider.System);
            context.Response.BodyWriter.Write("event"u8);
            await events.TryFlushAsync(Hanging.Limit, CancellationToken.None).ConfigureAwait(false);
            return Thread.CurrentThread.IsThreadPoolThread;
        });

    private static async Task AssertLeavesAfterSlowReaderAsync(Func<HttpContext, Task<bool>> endsInPool)
    {
        var body = new Pipe(
            new PipeOptions(
                writerScheduler: PipeScheduler.Inline,
                pauseWriterThreshold: 1,
                resumeWriterThreshold: 1,
                useSynchronizationContext: false
            )
        );
        var context = new DefaultHttpContext();
        context.Response.Body = body.Writer.AsStream();
        var writing = endsInPool(context);
        Assert.False(writing.IsCompleted);

        await OnThreadOfItsOwn(async () =>
            body.Reader.AdvanceTo((await body.Reader.ReadAsync(CancellationToken.None)).Buffer.End)
        );

        Assert.True(await writing);
    }

    private static async Task<(byte[] Bytes, bool IsInPool)> ReadAsync(HttpContext context)
    {
        var bytes = await BodyReader.ReadAsync(context, limit: 100, ErrorCode.ValueTooLarge).ConfigureAwait(false);
        return (bytes, Thread.CurrentThread.IsThreadPoolThread);
    }

    private static DefaultHttpContext Context(string method, string target)
    {
        var context = new DefaultHttpContext();
        context.Request.Method = method;
        context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = target;
        return context;
    }

    private static async Task OnThreadOfItsOwn(Func<Task> work)
    {
        var started = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        var thread = new Thread(() =>
        {
            try
            {
                started.SetResult(work());
            }
            catch (Exception exception)
            {
                started.SetException(exception);
            }
        });
        thread.IsBackground = true;
        thread.Start();
        await await started.Task;
    }

    private sealed class Body(PipeReader reader) : IRequestBodyPipeFeature
    {
        public PipeReader Reader => reader;
    }
}
