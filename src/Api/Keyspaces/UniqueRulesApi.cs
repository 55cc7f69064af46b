using System.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Keyspaces;

/// <summary>The routes of unique rules. A writer of a rule's keys registers it, and an operator lifts it.</summary>
internal sealed class UniqueRulesApi(IUniqueRules rules)
{
    /// <summary>A prefix and a suffix of the longest key fit, however they are escaped.</summary>
    private const int MaxBodyBytes = 64 * 1024;

    public void Map(IEndpointRouteBuilder routes)
    {
        var all = routes
            .MapGroup("/v1/keyspaces/{name}")
            .WithTags("Keyspaces")
            .WithPath("name", "Name of the keyspace.")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.KeyspaceNotFound, ErrorCode.UnsupportedForFamily, ErrorCode.Unavailable);
        all.MapGet("/unique-rules", ListAsync)
            .WithName("listUniqueRules")
            .WithSummary("List unique rules")
            .WithDescription("An API key with scopes sees only those within its scopes.")
            .WithAnswer(StatusCodes.Status200OK, "The registered rules.", typeof(UniqueRuleList));

        var one = all.MapGroup("/unique-rules/{rule}").WithPath("rule", $"Name of the rule: {UniqueNames.Rule}.");
        one.MapGet("", GetAsync)
            .WithName("getUniqueRule")
            .WithSummary("Get the state of a unique rule")
            .WithDescription("It also works for a rule that is not registered.")
            .WithAnswer(StatusCodes.Status200OK, "The rule.", typeof(UniqueRuleView));
        one.MapPut("", RegisterAsync)
            .Needs(Permission.ScopedWriter)
            .WithName("registerUniqueRule")
            .WithSummary("Register a unique rule")
            .WithDescription(
                "Begins a verification. A put of its keys must now name it, and a scan sees all that did not. "
                    + "Reserve the values of these keys, and then end the verification with the ticket."
            )
            .WithNotAfter()
            .WithJsonBody(typeof(UniqueRuleBody), required: true)
            .WithAnswer(
                StatusCodes.Status200OK,
                "The rule, with a ticket if it can be verified.",
                typeof(UniqueRuleView)
            )
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType, ErrorCode.OutcomeUnknown);
        one.MapPost("/verified", CompleteAsync)
            .Needs(Permission.ScopedWriter)
            .WithName("completeUniqueRule")
            .WithSummary("End the verification of a unique rule")
            .WithDescription("Says that each value of the rule's keys has its reservation.")
            .WithJsonBody(typeof(UniqueTicketBody), required: true)
            .WithAnswer(StatusCodes.Status200OK, "The rule is verified.", typeof(UniqueRuleView))
            .WithErrors(
                ErrorCode.UniqueRuleUnverified,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.OutcomeUnknown
            );
        one.MapPost("/suspend", SuspendAsync)
            .WithName("suspendUniqueRule")
            .WithSummary("Suspend a unique rule")
            .WithDescription(
                "Until its next verification any put of its keys is admitted, "
                    + "and programs that declare the rule can store no new values."
            )
            .WithNotAfter()
            .WithAnswer(StatusCodes.Status200OK, "The rule is suspended.", typeof(UniqueRuleView))
            .WithErrors(ErrorCode.OutcomeUnknown);
        one.MapDelete("", DropAsync)
            .WithName("dropUniqueRule")
            .WithSummary("Drop a unique rule")
            .WithDescription("Its reservations stay. Succeeds also if there is no such rule.")
            .WithNotAfter()
            .WithAnswer(StatusCodes.Status204NoContent, "The rule is not registered.")
            .WithErrors(ErrorCode.OutcomeUnknown);
    }

    public static UniqueRegistration Bind(string name, byte[] json)
    {
        UniqueNames.Check(name);
        var body = JsonBody.Parse(json, UniqueRuleJson.Default.UniqueRuleBody);
        if (body is not ({ Prefix: [_, ..], Prefix64: null } or { Prefix: null, Prefix64: [_, ..] }))
            throw BadInput.Request("The JSON body needs exactly one of prefix and prefix64, and it must not be empty.");
        var prefix = JsonOperands.Bytes(body.Prefix, body.Prefix64, "$.prefix64");
        var suffix = Encoding.UTF8.GetBytes(body.Suffix ?? "");
        if (prefix.Length + suffix.Length > KeyLimits.MaxKeyBytes)
            throw BadInput.Request(
                $"Prefix and suffix have {prefix.Length + suffix.Length} bytes; the limit is {KeyLimits.MaxKeyBytes}."
            );
        return new(name, prefix, suffix) { IsEnforced = body.Enforced ?? true, IsInherited = body.Inherited ?? false };
    }

    public static Timestamp BindTicket(string? ticket) =>
        EntityTags.TryParseVersion(ticket, quoted: false, out var version)
            ? version
            : throw BadInput.Request("$.ticket must be the 16 hex digits with which the verification began.");

    private async Task ListAsync(string name, HttpContext context)
    {
        using var deadline = Begin(name, rule: null, context);
        var views = (await rules.ListAsync(name, deadline.Token))
            .Where(rule => IsWithinScopes(context, name, rule))
            .Select(rule => UniqueRuleView.Of(rule.Name, new(rule)));
        await context.Response.WriteAsJsonAsync(
            new([.. views]),
            UniqueRuleJson.Default.UniqueRuleList,
            null,
            context.RequestAborted
        );
    }

    private async Task GetAsync(string name, string rule, HttpContext context)
    {
        using var deadline = Begin(name, rule, context);
        await WriteAsync(context, name, rule, await rules.GetAsync(name, rule, deadline.Token));
    }

    private async Task RegisterAsync(string name, string rule, HttpContext context)
    {
        using var deadline = Begin(name, rule, context);
        var wanted = Bind(rule, await JsonBody.ReadBytesAsync(context, MaxBodyBytes));
        Caller.Of(context)?.Require(name, wanted.Prefix, write: true);
        var notAfter = NotAfterHeader.Read(context.Request.Headers);
        var status = await rules.RegisterAsync(name, wanted, notAfter, deadline.Left, deadline.Token);
        await WriteAsync(context, name, rule, status);
    }

    private async Task CompleteAsync(string name, string rule, HttpContext context)
    {
        using var deadline = Begin(name, rule, context);
        var json = await JsonBody.ReadBytesAsync(context, MaxBodyBytes);
        var ticket = BindTicket(JsonBody.Parse(json, UniqueRuleJson.Default.UniqueTicketBody).Ticket);
        if (Caller.Of(context) is { } caller)
            caller.Require(name, (await rules.GetAsync(name, rule, deadline.Token)).Rule?.Prefix, write: true);
        await WriteAsync(context, name, rule, await rules.CompleteAsync(name, rule, ticket, deadline.Token));
    }

    private async Task SuspendAsync(string name, string rule, HttpContext context)
    {
        using var deadline = Begin(name, rule, context);
        var notAfter = NotAfterHeader.Read(context.Request.Headers);
        await WriteAsync(context, name, rule, await rules.SuspendAsync(name, rule, notAfter, deadline.Token));
    }

    private async Task DropAsync(string name, string rule, HttpContext context)
    {
        using var deadline = Begin(name, rule, context);
        await rules.DropAsync(name, rule, NotAfterHeader.Read(context.Request.Headers), deadline.Token);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static Deadline Begin(string keyspace, string? rule, HttpContext context)
    {
        QueryParameters.Read(context);
        KeyAddress.CheckKeyspace(keyspace);
        Caller.Of(context)?.RequireKeyspace(keyspace);
        if (rule is not null)
            UniqueNames.Check(rule);
        if (!RoutePermissions.IsRead(context.Request.Method))
            IdempotencyKey.Refuse(context.Request.Headers, "you can retry the request without it.");
        return Deadline.Start(context);
    }

    private static bool IsWithinScopes(HttpContext context, string keyspace, UniqueRegistration? rule) =>
        Caller.Of(context)?.Covers(keyspace, rule?.Prefix) != false;

    /// <summary>A writer of only some of a rule's keys needs its state too, but does not learn its prefix.</summary>
    private static Task WriteAsync(HttpContext context, string keyspace, string name, UniqueRuleStatus status) =>
        context.Response.WriteAsJsonAsync(
            UniqueRuleView.Of(name, status, IsWithinScopes(context, keyspace, status.Rule)),
            UniqueRuleJson.Default.UniqueRuleView,
            null,
            context.RequestAborted
        );
}
