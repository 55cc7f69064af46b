using System.Reflection;
using System.Text;
using System.Text.Json.Serialization;
using GrainDb.Api.Keys;
using GrainDb.Api.Keyspaces;
using GrainDb.Api.Requests;
using GrainDb.Api.Sagas;
using GrainDb.Api.Tests.Serving;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Eventual;
using Microsoft.AspNetCore.Builder;

namespace GrainDb.Api.Tests.OpenApi;

/// <summary>The other tests show that the document admits what is right. These show that it refuses the rest.</summary>
public sealed class ContractTests
{
    private const string Json = "application/json";

    [Theory]
    [InlineData("GET", "/v1/kv/a", 200, Json, """{"items":[]}""", "readTimestamp")]
    [InlineData("GET", "/v1/kv/a", 200, Json, """{"items":[],"readTimestamp":"0","cursor":null}""", "#/cursor")]
    [InlineData("GET", "/v1/kv/a", 200, Json, """{"items":[{"new":1}],"readTimestamp":"0"}""", "#/items/0/new")]
    [InlineData("GET", "/v1/kv/a", 200, "application/x-ndjson", "{}\n{\"key\":1}\n", "#/key")]
    [InlineData("GET", "/v1/kv/a", 200, "text/plain", "", "media type")]
    [InlineData("GET", "/v1/kv/a", 202, Json, "{}", "status")]
    [InlineData("GET", "/v1/kv/a?key64=YQ&explain=true", 200, Json, "{}", "level")]
    [InlineData("GET", "/v1/kv/a/b", 404, "application/problem+json", """{"outcome":"maybe"}""", "outcome")]
    [InlineData("GET", "/v1/txn/1", 200, Json, """{"id":"1","status":"lost"}""", "#/status")]
    [InlineData("GET", "/v1/watch/a", 200, "text/event-stream", "event: put\ndata: {}\n\n", "keyspace")]
    [InlineData("PUT", "/v1/kv/a/b", 201, Json, "{}", "a body")]
    public void A_wrong_answer_is_found(
        string method,
        string target,
        int status,
        string type,
        string body,
        string fault
    ) =>
        Assert.Contains(
            Contract.FaultsOf(new(method, target, status, type, Encoding.UTF8.GetBytes(body)) { Accept = type }),
            found => found.Contains(fault, StringComparison.Ordinal)
        );

    [Theory]
    [InlineData("POST", "/v1/leases", "{}", "ttl")]
    [InlineData("POST", "/v1/leases", """{"ttl":null}""", "#/ttl")]
    [InlineData("POST", "/v1/sagas/a/close", "{}", "reason")]
    [InlineData("POST", "/v1/transact", """{"isolation":"none"}""", "#/isolation")]
    [InlineData("POST", "/v1/transact", """{"writes":[{"delete":{"key":"a"}}]}""", "keyspace")]
    [InlineData("PUT", "/v1/keyspaces/a", """{"family":"weak"}""", "#/family")]
    public void A_wrong_request_is_found(string method, string target, string body, string fault) =>
        Assert.Contains(Contract.FaultsOfRequest(method, target, body), found =>
            found.Contains(fault, StringComparison.Ordinal)
        );

    [Fact]
    public async Task A_server_that_broke_the_contract_fails_its_test()
    {
        var server = await ApiServer.StartAsync(map: app => app.MapGet("/health/live", () => new { Status = 1 }));
        await server.GetJsonAsync("/health/live");

        var failure = await Record.ExceptionAsync(async () => await server.DisposeAsync());

        Assert.Contains("GetLiveness 200: #/status", failure?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Closed_sets_that_are_written_out_have_the_words_of_the_engine()
    {
        Same(SagaWords.Statuses, new ClosedSetAttribute(typeof(SagaStatus)).Values);
        Same(SagaWords.StepKinds, new ClosedSetAttribute(typeof(SagaStepKind)).Values);
        Same(SagaWords.StepStatuses, new ClosedSetAttribute(typeof(SagaStepStatus)).Values);
        Same(SagaWords.Actions, new ClosedSetAttribute(typeof(SagaOperatorAction)).Values);
        Same(SagaWords.Events, SagaEvents.Select(derived => (string)derived.TypeDiscriminator!));
        Same(KeyspaceBody.Conflicts, Enum.GetValues<ConflictPolicy>().Select(KeyspaceFinder.NameOf));

        static void Same(string words, IEnumerable<string> engine) =>
            Assert.Equal(engine.Order(StringComparer.Ordinal), words.Split(' ').Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Every_member_of_a_saga_event_is_described() =>
        Assert.All(SagaEvents.SelectMany(derived => derived.DerivedType.GetProperties()), member =>
            Assert.NotNull(typeof(SagaEventDocument).GetProperty(member.Name))
        );

    private static IEnumerable<JsonDerivedTypeAttribute> SagaEvents =>
        typeof(SagaEvent).GetCustomAttributes<JsonDerivedTypeAttribute>();
}
