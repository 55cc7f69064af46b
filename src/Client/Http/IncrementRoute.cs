namespace GrainDb.Client.Http;

/// <summary>
/// Says where an increment of a counter may be repeated after an attempt with an unknown outcome. Each region of a
/// keyspace remembers idempotency keys by itself, so another region would count the increment again.
/// </summary>
/// <param name="first">The endpoint that got that attempt.</param>
/// <param name="keyspace">The keyspace of the counter.</param>
internal sealed class IncrementRoute(Endpoints.Endpoint first, string keyspace)
{
    private static readonly TimeSpan LongestQuestion = TimeSpan.FromSeconds(2);

    /// <summary>Whether all nodes pass the increment to the same region; null until a node has told.</summary>
    private bool? _hasOneRegion;

    /// <summary>The endpoints at the last question. The regions of later ones are still unknown.</summary>
    private IReadOnlyList<Endpoints.Endpoint>? _asked;

    /// <summary>
    /// Returns the endpoints that may get the increment. If the first one has been removed and no other is allowed,
    /// that is still the first one.
    /// </summary>
    public Endpoints.Endpoint[] Limit(Endpoints.Endpoint[] endpoints) =>
        Array.FindAll(endpoints, Allows) is { Length: > 0 } allowed ? allowed : [first];

    /// <summary>Asks for the regions of the endpoints and the replicas, if that could allow more endpoints.</summary>
    /// <param name="layouts">Sends the questions.</param>
    /// <param name="endpoints">All endpoints.</param>
    /// <param name="left">The time that the increment has left.</param>
    /// <param name="time">Measures it.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task WidenAsync(
        LayoutReader layouts,
        Endpoints endpoints,
        TimeSpan left,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        if (
            (_hasOneRegion is not null && ReferenceEquals(_asked, endpoints.All))
            || left <= TimeSpan.Zero
            || endpoints.All.All(Allows)
        )
            return;
        _asked = endpoints.All;
        using var late = new CancellationTokenSource(left / 2 < LongestQuestion ? left / 2 : LongestQuestion, time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, late.Token);
        try
        {
            await foreach (var read in Task.WhenEach(layouts.ReadFromAll(keyspace)).WithCancellation(ending.Token))
            {
                var layout = await read;
                _hasOneRegion ??= layout?.OneRegion;
                if (endpoints.All.Any(endpoint => endpoint != first && Allows(endpoint)))
                    return; // an endpoint that hangs must not delay the repetition
            }
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private bool Allows(Endpoints.Endpoint endpoint) =>
        endpoint == first
        || _hasOneRegion == true
        || (first is { Region: { } region, IsBalancer: false } && !endpoint.IsBalancer && endpoint.Region == region);
}
