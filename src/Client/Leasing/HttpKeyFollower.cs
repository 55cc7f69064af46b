using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Leasing;

/// <summary>
/// Follows a key over HTTP. It leaves values as bytes, because the feed also has the longer keys that begin with this
/// one, whose values can have any type.
/// </summary>
internal sealed class HttpKeyFollower(Transport transport, string keyspace, Key key)
    : KeyFollower<Entry<Blob>>(new HttpLeaseCalls(transport))
{
    private readonly Keyspace<Blob> _blobs = new(transport, keyspace, new BlobFormat());

    protected override async Task<KeyState<Entry<Blob>>> ReadAsync(CancellationToken cancellationToken)
    {
        var call = Call.Harmless(HttpMethod.Get, key.PathBelow("/v1/kv", keyspace)).Named("get", keyspace);
        var answer = await transport.SendAsync(call, cancellationToken);
        return new(
            _blobs.ReadEntry(key, answer),
            answer.Header("GrainDb-Read-Timestamp")
                ?? throw new InvalidOperationException($"{keyspace} is an eventual keyspace, which has no locks.")
        );
    }

    protected override IAsyncEnumerable<KeyState<Entry<Blob>>> WatchAsync(
        string from,
        CancellationToken cancellationToken
    ) =>
        _blobs
            .WatchAsync(key, from, cancellationToken)
            .Where(change => change.Key == key)
            .Select(change => new KeyState<Entry<Blob>>(
                change.IsDeleted
                    ? null
                    : new(key, change.Value, change.Version, change.ExpiresAt) { LeaseDigest = change.LeaseDigest },
                change.Version
            ));

    protected override bool HaveSameVersion(Entry<Blob>? left, Entry<Blob>? right) => left?.Version == right?.Version;
}
