using System.Net;

namespace GrainDb.Client.Http;

/// <summary>
/// Measures the round trip to each endpoint, in the background and only while the client is in use. No request waits
/// for it.
/// </summary>
internal sealed class DistanceProbe(Endpoints endpoints, HttpClient http, TimeProvider time)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>The quickest counts: the first one opens a connection, and any can meet a pause.</summary>
    private const int Samples = 3;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    private long _dueAt = long.MinValue;
    private IReadOnlyList<Endpoints.Endpoint> _measured = endpoints.All;

    /// <summary>Starts a measurement if the last one is old, or the endpoints have changed.</summary>
    /// <returns>Ends with that measurement, and does not fail.</returns>
    public Task MeasureIfDueAsync()
    {
        var (now, dueAt) = (time.GetTimestamp(), Volatile.Read(ref _dueAt));
        if (
            (now < dueAt && ReferenceEquals(_measured, endpoints.All))
            || Interlocked.CompareExchange(
                ref _dueAt,
                now + (long)(Interval.TotalSeconds * time.TimestampFrequency),
                dueAt
            ) != dueAt
        )
            return Task.CompletedTask;
        using (ExecutionContext.SuppressFlow()) // it is no part of the caller's trace
            return BeginMeasurement(_measured = endpoints.All);
    }

    private Task BeginMeasurement(IReadOnlyList<Endpoints.Endpoint> all) =>
        Task.Run(async () => endpoints.Rank(all, await Task.WhenAll(all.Select(MeasureAsync))));

    private async Task<TimeSpan?> MeasureAsync(Endpoints.Endpoint endpoint)
    {
        using var late = new CancellationTokenSource(Limit, time);
        TimeSpan? quickest = null;
        try
        {
            for (var i = 0; i < Samples; i++)
            {
                var began = time.GetTimestamp();
                using var request = endpoint.CreateRequest(HttpMethod.Get, "/health/live");
                using var response = await http.SendAsync(request, late.Token);
                // A proxy without its node; a refusal shows the distance as well as a success.
                if (response.StatusCode >= HttpStatusCode.InternalServerError)
                    return null;
                var took = time.GetElapsedTime(began);
                quickest = quickest < took ? quickest : took;
            }

            return quickest;
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException || Transport.IsNoAnswer(exception, CancellationToken.None))
        {
            return quickest;
        }
    }
}
