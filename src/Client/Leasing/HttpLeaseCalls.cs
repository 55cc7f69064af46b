using System.Text;
using System.Text.Json.Serialization;
using GrainDb.Client.Http;
using GrainDb.Shared.Leasing;

namespace GrainDb.Client.Leasing;

/// <summary>The routes below <c>/v1/leases</c>.</summary>
internal sealed class HttpLeaseCalls(Transport transport) : ILeaseCalls
{
    public const string LeaseEnded = "lease_ended";

    private const string CursorCompacted = "cursor_compacted";
    private const string Route = "/v1/leases";

    public TimeProvider Time => transport.Time;

    public CancellationToken Closed => transport.Disposed;

    public static Call Grant(TimeSpan ttl) =>
        Call.Write(
                HttpMethod.Post,
                Route,
                body: Encoding.UTF8.GetBytes($$"""{"ttl":"{{Durations.Format(ttl)}}"}"""),
                mediaType: "application/json"
            )
            .Named("grant lease");

    public static Call Show(string id) => Call.Harmless(HttpMethod.Get, PathOf(id)).Named("show lease");

    public static Call Renew(string id) => Call.WriteAgain(HttpMethod.Post, $"{PathOf(id)}/renew").Named("renew lease");

    public static Call End(string id) => Call.WriteAgain(HttpMethod.Delete, PathOf(id)).Named("end lease");

    public async Task<string> GrantAsync(TimeSpan ttl, CancellationToken cancellationToken) =>
        (await transport.SendAsync(Grant(ttl), cancellationToken)).Read(LeaseJson.Default.LeaseDocument).Id;

    public async Task<Renewal> TryRenewAsync(string id, TimeSpan limit, CancellationToken cancellationToken)
    {
        var call = Renew(id);
        var answer = await transport.TryAsync(
            call,
            limit < transport.Timeout ? limit : transport.Timeout,
            cancellationToken
        );
        if (answer.Failure is not { } failure)
            return Renewal.Renewed;
        if (failure.Code == LeaseEnded)
            return Renewal.Ended;
        ClientInstruments.CountRetry(call.Operation, keyspace: null, failure);
        return Renewal.Failed;
    }

    public async Task EndAsync(string id, CancellationToken cancellationToken) =>
        (await transport.SendAsync(End(id), cancellationToken)).Require();

    public FailureKind Classify(Exception exception) =>
        (exception as GrainDbException)?.Failure switch
        {
            { Code: LeaseEnded } => FailureKind.LeaseEnded,
            { Code: Failure.VersionMismatch } => FailureKind.VersionMismatch,
            { Code: CursorCompacted } => FailureKind.CursorCompacted,
            { IsTemporary: true } or { Outcome: Outcome.Unknown } => FailureKind.Temporary,
            _ => FailureKind.Final,
        };

    private static string PathOf(string id) => $"{Route}/{Uri.EscapeDataString(id)}";
}

/// <summary>A lease that was granted.</summary>
internal sealed record LeaseDocument([property: JsonPropertyName("id")] string Id);

[JsonSerializable(typeof(LeaseDocument))]
internal sealed partial class LeaseJson : JsonSerializerContext;
