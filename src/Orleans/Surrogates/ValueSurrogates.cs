using GrainDb.Client;

namespace GrainDb.Providers.Surrogates;

/// <summary>
/// Lets the methods of a grain take and return a <see cref="Key"/> and a <see cref="Blob"/>. Their bytes are copied,
/// because both can wrap an array that its owner goes on changing.
/// </summary>
[RegisterConverter]
internal sealed class ValueSurrogates : IConverter<Key, KeySurrogate>, IConverter<Blob, BlobSurrogate>
{
    public KeySurrogate ConvertToSurrogate(in Key value) => new(value.Bytes.ToArray());

    public Key ConvertFromSurrogate(in KeySurrogate surrogate) => new(surrogate.Bytes);

    public BlobSurrogate ConvertToSurrogate(in Blob value) => new(value.Bytes.ToArray(), value.MediaType);

    public Blob ConvertFromSurrogate(in BlobSurrogate surrogate) => new(surrogate.Bytes, surrogate.MediaType);
}

/// <summary>The same for an <see cref="Entry{T}"/>, if Orleans can send its value.</summary>
[RegisterConverter]
internal sealed class EntrySurrogates<T> : IConverter<Entry<T>, EntrySurrogate<T>>
{
    public EntrySurrogate<T> ConvertToSurrogate(in Entry<T> value) =>
        new(value.Key, value.Value, value.Version, value.ExpiresAt, value.LeaseDigest);

    public Entry<T> ConvertFromSurrogate(in EntrySurrogate<T> surrogate) =>
        new(surrogate.Key, surrogate.Value, surrogate.Version, surrogate.ExpiresAt)
        {
            LeaseDigest = surrogate.LeaseDigest,
        };
}

[GenerateSerializer, Immutable, Alias("graindb.client-key")]
internal readonly record struct KeySurrogate([property: Id(0)] byte[] Bytes);

[GenerateSerializer, Immutable, Alias("graindb.client-blob")]
internal readonly record struct BlobSurrogate([property: Id(0)] byte[] Bytes, [property: Id(1)] string MediaType);

[GenerateSerializer, Alias("graindb.client-entry`1")]
internal readonly record struct EntrySurrogate<T>(
    [property: Id(0)] Key Key,
    [property: Id(1)] T Value,
    [property: Id(2)] string Version,
    [property: Id(3)] DateTimeOffset? ExpiresAt,
    [property: Id(4)] string? LeaseDigest
);
