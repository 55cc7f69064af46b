namespace GrainDb.Engine.Control;

/// <summary>
/// Tells the node's host of requests that reach a range without a call of the host: local ones, and those in envelopes.
/// While nobody watches, a request pays only for <see cref="IsOn"/>.
/// </summary>
internal sealed class RequestProfiler(Func<bool> isOn, RequestProfiler.Sink sink, TimeProvider time)
{
    public static readonly RequestProfiler None = new(static () => false, null!, null!);

    public delegate void Sink(RangeRole role, string method, TimeSpan duration, bool hasThrown);

    public bool IsOn => isOn();

    /// <summary>Call it before the request begins.</summary>
    /// <param name="role">Who serves the request.</param>
    /// <param name="method">The name that the request has as a call of the host.</param>
    public Timing Begin(RangeRole role, string method) => IsOn ? new(this, role, method, time.GetTimestamp()) : default;

    private void Report(RangeRole role, string method, long began, bool hasThrown) =>
        sink(role, method, time.GetElapsedTime(began), hasThrown);

    /// <summary>One request. It does not count unless it is ended.</summary>
    public readonly struct Timing(RequestProfiler? profiler, RangeRole role, string method, long began)
    {
        public void End(bool hasThrown = false) => profiler?.Report(role, method, began, hasThrown);

        public ValueTask<T> EndAfterAsync<T>(ValueTask<T> request) => profiler is null ? request : AwaitAsync(request);

        public Task<T> EndAfterAsync<T>(Task<T> request) =>
            profiler is null ? request : AwaitAsync(new ValueTask<T>(request)).AsTask();

        private async ValueTask<T> AwaitAsync<T>(ValueTask<T> request)
        {
            var hasThrown = true;
            try
            {
                var result = await request;
                hasThrown = false;
                return result;
            }
            finally
            {
                End(hasThrown);
            }
        }
    }
}
