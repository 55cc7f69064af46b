using System.Text.Json;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>
/// Asks endpoints for the layout of a keyspace, and notes the node and the region that answer there. A node answers
/// from its own view, so it needs no majority of the catalog. Thread-safe.
/// </summary>
internal sealed class LayoutReader(
    Endpoints endpoints,
    Func<Endpoints.Endpoint, string, Task<Answer?>> ask,
    TimeProvider time
)
{
    /// <summary>Calls that fail together share their questions, but an answer about regions must not get old.</summary>
    public static readonly TimeSpan SharedFor = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Task<LayoutDocument?>[]> _shared = new(StringComparer.Ordinal);
    private long _sharedSince;

    /// <summary>Returns the layout that an endpoint knows; null if no node has told it.</summary>
    public async Task<LayoutDocument?> ReadAsync(Endpoints.Endpoint endpoint, string keyspace)
    {
        try
        {
            if (
                await ask(endpoint, $"/v1/keyspaces/{UrlPath.Segment(keyspace)}/layout") is not { Failure: null } answer
                || answer.Read(WireJson.Default.LayoutDocument) is not { Ranges: not null } read
            )
                return null;
            endpoints.Identify(endpoint, read.Node, read.Region);
            return read;
        }
        catch (JsonException)
        {
            return null; // something other than a node has answered
        }
    }

    /// <summary>Asks all endpoints, unless another call has just done so.</summary>
    public Task<LayoutDocument?>[] ReadFromAll(string keyspace)
    {
        lock (_shared)
        {
            if (_shared.Count == 0 || time.GetElapsedTime(_sharedSince) >= SharedFor)
            {
                _shared.Clear();
                _sharedSince = time.GetTimestamp();
            }

            if (!_shared.TryGetValue(keyspace, out var reads))
                _shared[keyspace] = reads = [.. endpoints.All.Select(endpoint => ReadAsync(endpoint, keyspace))];
            return reads;
        }
    }
}
