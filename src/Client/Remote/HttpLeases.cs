using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Http;

namespace GrainDb.Client.Remote;

/// <summary>The routes below <c>/v1/leases</c>.</summary>
internal sealed class HttpLeases(Transport transport) : ILeaseBackend
{
    private const string Route = "/v1/leases";
    private const string RenewOperation = "renew lease";

    public TimeProvider Time => transport.Time;

    public CancellationToken Closed => transport.Disposed;

    public static Call Grant(TimeSpan ttl, QualifiedKey? key) =>
        Call.Write(
                HttpMethod.Post,
                Route,
                body: JsonSerializer.SerializeToUtf8Bytes(
                    new GrantDocument(Durations.Format(ttl), key?.Keyspace, key?.Key.ToBase64()),
                    LeaseJson.Default.GrantDocument
                ),
                mediaType: "application/json"
            )
            .Named("grant lease");

    public static Call Show(string id) => Call.Harmless(HttpMethod.Get, PathOf(id)).Named("show lease");

    public static Call Renew(string id) =>
        Call.WriteAgain(HttpMethod.Post, $"{PathOf(id)}/renew").Named(RenewOperation).SkippingQueue();

    public static Call End(string id) =>
        Call.WriteAgain(HttpMethod.Delete, PathOf(id)).Named("end lease").SkippingQueue();

    public async Task<string> GrantAsync(TimeSpan ttl, QualifiedKey? key, CancellationToken cancellationToken)
    {
        var answer = await transport.SendAsync(Grant(ttl, key), cancellationToken);
        return answer.Read(LeaseJson.Default.LeaseDocument).Id;
    }

    public async Task<Renewal> TryRenewAsync(string id, TimeSpan limit, CancellationToken cancellationToken) =>
        RenewalOf(await TryAsync(Renew(id), limit, cancellationToken));

    /// <remarks>If the node could not read the key, the client tries that itself.</remarks>
    public async Task<Renewal> TryRenewLockAsync(
        string id,
        QualifiedKey key,
        long token,
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        var version = Versions.ToText(token);
        var answer = await TryAsync(RenewLock(id, key, version), limit, cancellationToken);
        if (answer.Failure is not null)
            return RenewalOf(answer);
        var isHeld = answer.Read(LeaseJson.Default.LeaseDocument).Held
            ?? await HasVersionAsync(key, version, limit, cancellationToken);
        return isHeld switch
        {
            true => Renewal.Renewed,
            false => Renewal.LockGone,
            null => Renewal.Failed,
        };
    }

    public async Task EndAsync(string id, CancellationToken cancellationToken) =>
        (await transport.SendAsync(End(id), cancellationToken)).Require();

    private Task<Answer> TryAsync(Call call, TimeSpan limit, CancellationToken cancellationToken) =>
        transport.TryAsync(call, limit < transport.Timeout ? limit : transport.Timeout, cancellationToken);

    /// <returns>Null if the key cannot be read now.</returns>
    private async Task<bool?> HasVersionAsync(
        QualifiedKey key,
        string version,
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        var read = Call.Harmless(HttpMethod.Get, key.Key.PathBelow("/v1/kv", key.Keyspace));
        var answer = await TryAsync(read, limit, cancellationToken);
        return answer.Failure switch
        {
            null => answer.Version == version,
            { Code: Failure.KeyNotFound or Failure.KeyspaceNotFound } => false,
            _ => null,
        };
    }

    private static Call RenewLock(string id, QualifiedKey key, string version) =>
        Call.WriteAgain(
                HttpMethod.Post,
                $"{PathOf(id)}/renew?keyspace={Uri.EscapeDataString(key.Keyspace)}"
                    + $"&key64={key.Key.ToBase64()}&version={version}"
            )
            .Named(RenewOperation);

    private static Renewal RenewalOf(Answer answer)
    {
        if (answer.Failure is not { } failure)
            return Renewal.Renewed;
        if (failure.Code == Failure.LeaseEnded)
            return Renewal.Ended;
        ClientInstruments.CountRetry(RenewOperation, keyspace: null, failure);
        return Renewal.Failed;
    }

    private static string PathOf(string id) => $"{Route}/{UrlPath.Segment(id)}";
}

/// <summary>The body of a grant.</summary>
internal sealed record GrantDocument(string Ttl, string? Keyspace, string? Key64);

/// <summary>A lease that was granted or renewed.</summary>
internal sealed record LeaseDocument(string Id, bool? Held);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
)]
[JsonSerializable(typeof(GrantDocument))]
[JsonSerializable(typeof(LeaseDocument))]
internal sealed partial class LeaseJson : JsonSerializerContext;
