using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Idempotency;

/// <summary>
/// XxHash128 over everything that determines the effect of a request: method, route, path, conditions, time to live,
/// media type and body, but not timeout or consistency level. It distinguishes a repetition from another request with
/// the same key. It need not resist deliberate collisions, because such a client could simply repeat the first request.
/// </summary>
internal sealed class RequestHash
{
    private readonly XxHash128 _hash = new();

    /// <param name="operation">Method and route.</param>
    public RequestHash(string operation) => Add(operation);

    public static IdempotencyStamp? Stamp(
        SentKey? key,
        string operation,
        string subject,
        ReadOnlySpan<byte> body = default
    ) => key is null ? null : Stamp(key, new RequestHash(operation).Add(subject).Add(body));

    public static IdempotencyStamp? Stamp(SentKey? key, string keyspace, KeyWrite write, string? lease = null)
    {
        if (key is null)
            return null;
        var hash = new RequestHash(write.Kind == WriteKind.Put ? "PUT /v1/kv" : "DELETE /v1/kv")
            .Add(keyspace)
            .Add(write.Key.Span)
            .Add(write.Value.Span)
            .Add(write.ContentType)
            .Add((ulong)write.Condition.Kind)
            .Add(write.Condition.Version.Value)
            .Add(write.KeepsExpiry ? ulong.MaxValue : (ulong)(write.TimeToLive?.Ticks ?? 0));
        return Stamp(key, lease is null ? hash : hash.Add(lease));
    }

    public static IdempotencyStamp? Stamp(SentKey? key, string keyspace, EventualWrite write)
    {
        if (key is null)
            return null;
        var route = write.Kind switch
        {
            EventualWriteKind.Put => "PUT /v1/kv",
            EventualWriteKind.Delete => "DELETE /v1/kv",
            _ => "POST /v1/crdt",
        };
        var hash = new RequestHash(route)
            .Add(keyspace)
            .Add(write.Key.Span)
            .Add(write.Value.Span)
            .Add(write.ContentType)
            .Add(write.Context.Span)
            .Add(write.ExpiresAt.IsZero ? (ulong)(write.TimeToLive?.Ticks ?? 0) : write.ExpiresAt.Value);
        if (write.Operation is { } operation)
        {
            hash.Add((ulong)operation.Action).Add(unchecked((ulong)operation.By)).Add((ulong)operation.Fields.Count);
            foreach (var field in operation.Fields)
                hash.Add(field.Name.Span).Add(field.Value.Span);
        }

        return Stamp(key, hash);
    }

    private static IdempotencyStamp Stamp(SentKey key, RequestHash hash) =>
        new(key.Text, hash.Finish(), default)
        {
            OtherKey = IdempotencyKey.OtherFormOf(key.Text),
            Lifetime = key.Lifetime,
            Scope = key.Scope,
            FollowsUnanswered = key.FollowsUnanswered,
            NotAfter = key.NotAfter,
        };

    public RequestHash Add(string text) => Add(Encoding.UTF8.GetBytes(text));

    /// <summary>Adds the length first, so that moving a byte from one part to the next changes the hash.</summary>
    public RequestHash Add(ReadOnlySpan<byte> bytes)
    {
        Add((ulong)bytes.Length);
        _hash.Append(bytes);
        return this;
    }

    public RequestHash Add(ulong number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, number);
        _hash.Append(bytes);
        return this;
    }

    public UInt128 Finish() => _hash.GetCurrentHashAsUInt128();
}
