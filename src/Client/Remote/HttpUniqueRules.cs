using System.Text;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>The routes below <c>/v1/keyspaces/{name}/unique-rules</c>.</summary>
internal sealed class HttpUniqueRules(Transport transport) : IUniqueBackend
{
    private const string Json = "application/json";

    public static string PathOf(string keyspace) => $"/v1/keyspaces/{UrlPath.Segment(keyspace)}/unique-rules";

    public static string PathOf(string keyspace, string name) => $"{PathOf(keyspace)}/{UrlPath.Segment(name)}";

    public Task<RuleStatus> GetAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        SendAsync(Call.Harmless(HttpMethod.Get, PathOf(keyspace, name)), keyspace, cancellationToken);

    public Task<RuleStatus> RegisterAsync(
        string keyspace,
        string name,
        byte[] definition,
        CancellationToken cancellationToken
    ) =>
        SendAsync(
            Call.WriteAgain(HttpMethod.Put, PathOf(keyspace, name), definition, Json),
            keyspace,
            cancellationToken
        );

    /// <summary>A late attempt is harmless, because the ticket does not outlast a change of the rule.</summary>
    public Task<RuleStatus> CompleteAsync(
        string keyspace,
        string name,
        string ticket,
        CancellationToken cancellationToken
    )
    {
        var body = Encoding.UTF8.GetBytes($$"""{"ticket":"{{ticket}}"}""");
        var call = Call.Harmless(HttpMethod.Post, $"{PathOf(keyspace, name)}/verified", body, Json);
        return SendAsync(call, keyspace, cancellationToken);
    }

    private async Task<RuleStatus> SendAsync(Call call, string keyspace, CancellationToken cancellationToken)
    {
        var answer = await transport.SendAsync(call.Named("unique_rule", keyspace), cancellationToken);

        // Nodes of 0.7.0 lack these routes.
        return answer.Failure?.Code == "route_not_found"
            ? new(RuleStatus.AwaitsUpgrade)
            : answer.Require().Read(WireJson.Default.RuleStatus);
    }
}
