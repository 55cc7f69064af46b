using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Queries;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Queries;

/// <summary>The routes of indexes.</summary>
internal sealed class IndexesApi(IIndexes indexes)
{
    private const string NameText = "Name of the index, with the rules of a keyspace's name.";
    private const string Repeatable = "you can retry the request without it.";

    public void Map(IEndpointRouteBuilder routes)
    {
        var group = routes
            .MapGroup("/v1/keyspaces/{name}")
            .WithTags("Queries")
            .WithPath("name", "Name of the keyspace.")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.KeyspaceNotFound, ErrorCode.UnsupportedForFamily, ErrorCode.Unavailable);
        group
            .MapGet("/indexes", ListAsync)
            .WithName("listIndexes")
            .WithSummary("List indexes")
            .WithDescription("An API key with scopes sees only those within its scopes.")
            .WithAnswer(StatusCodes.Status200OK, "The indexes.", typeof(IndexList));
        group
            .MapGet("/indexes/{index}", GetAsync)
            .WithName("getIndex")
            .WithSummary("Get an index")
            .WithDescription("Its definition, whether it is built, and its lag.")
            .WithPath("index", NameText)
            .WithAnswer(StatusCodes.Status200OK, "The index.", typeof(IndexView))
            .WithErrors(ErrorCode.IndexNotFound);
        group
            .MapPut("/indexes/{index}", PutAsync)
            .Needs(Repetition.Declarer)
            .WithName("createIndex")
            .WithSummary("Create an index")
            .WithDescription(
                "It is built in the background. It changes the speed of queries, never their results. "
                    + "Every API key that sees an index can repeat its definition."
            )
            .WithPath("index", NameText)
            .WithNotAfter()
            .WithJsonBody(typeof(IndexBody), required: true)
            .WithAnswer(StatusCodes.Status201Created, "It is being built.", typeof(IndexView))
            .WithAnswer(StatusCodes.Status200OK, "It exists with this definition.", typeof(IndexView))
            .WithResponseHeader("Location", "The new index.")
            .WithErrors(
                ErrorCode.IndexExists,
                ErrorCode.IndexNotFound,
                ErrorCode.Forbidden,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.OutcomeUnknown
            );
        group
            .MapDelete("/indexes/{index}", DeleteAsync)
            .WithName("deleteIndex")
            .WithSummary("Delete an index")
            .WithDescription("Its cursors end. Succeeds also if there is no such index.")
            .WithPath("index", NameText)
            .WithNotAfter()
            .WithAnswer(StatusCodes.Status204NoContent, "The index is gone.")
            .WithErrors(ErrorCode.OutcomeUnknown);
    }

    public static async Task<IndexStatus> FindAsync(
        IIndexes indexes,
        string keyspace,
        string name,
        Caller? caller,
        Deadline deadline
    ) =>
        await indexes.ListAsync(
            keyspace,
            each => each.Name == name && QueryBinder.IsWithinScopes(caller, keyspace, each),
            deadline.Left,
            deadline.Token
        )
            is [var found]
            ? found
            : throw BadInput.Of(
                ErrorCode.IndexNotFound,
                $"The keyspace '{keyspace}' has no index '{QueryParameters.Shorten(name)}'."
            );

    private async Task ListAsync(string name, HttpContext context)
    {
        using var deadline = Begin(name, context);
        var caller = Caller.Of(context);
        var found = await indexes.ListAsync(
            name,
            each => QueryBinder.IsWithinScopes(caller, name, each),
            deadline.Left,
            deadline.Token
        );
        await context.Response.WriteAsJsonAsync(
            new(Array.ConvertAll(found, ViewOf)),
            QueryJson.Default.IndexList,
            null,
            context.RequestAborted
        );
    }

    private async Task GetAsync(string name, string index, HttpContext context)
    {
        using var deadline = Begin(name, context);
        await WriteAsync(context, await FindAsync(indexes, name, index, Caller.Of(context), deadline));
    }

    private static async Task<IndexDefinition> BindAsync(string index, HttpContext context)
    {
        IdempotencyKey.Refuse(context.Request.Headers, Repeatable);
        return QueryBinder.BindIndex(index, await JsonBody.ReadBytesAsync(context, QueryLimits.MaxDefinitionBytes));
    }

    private Task<IndexStatus> RepeatAsync(string name, string index, Caller caller, HttpContext context) =>
        Repetition.RequireAsync("index", async () =>
        {
            using var deadline = Begin(name, context);
            var requested = await BindAsync(index, context);
            var existing = await FindAsync(indexes, name, index, caller, deadline);
            return indexes.Repeats(requested, existing.Definition) ? existing : null;
        });

    private async Task PutAsync(string name, string index, HttpContext context)
    {
        if (Repetition.RepeaterOf(context) is { } caller)
        {
            await WriteAsync(context, await RepeatAsync(name, index, caller, context));
            return;
        }

        using var deadline = Begin(name, context);
        var definition = await BindAsync(index, context);
        var notAfter = NotAfterHeader.Read(context.Request.Headers);
        if (await indexes.CreateAsync(name, definition, notAfter, deadline.Token) is not { } created)
        {
            await WriteAsync(context, await FindAsync(indexes, name, index, Caller.Of(context), deadline));
            return;
        }

        context.Response.StatusCode = StatusCodes.Status201Created;
        context.Response.Headers.Location = $"/v1/keyspaces/{name}/indexes/{index}";
        await WriteAsync(context, new(created, IsReady: false, TimeSpan.Zero, Problem: null));
    }

    private async Task DeleteAsync(string name, string index, HttpContext context)
    {
        using var deadline = Begin(name, context);
        IdempotencyKey.Refuse(context.Request.Headers, Repeatable);
        await indexes.DeleteAsync(name, index, NotAfterHeader.Read(context.Request.Headers), deadline.Token);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static Deadline Begin(string keyspace, HttpContext context)
    {
        QueryParameters.Read(context);
        KeyAddress.CheckKeyspace(keyspace);
        Caller.Of(context)?.RequireKeyspace(keyspace);
        return Deadline.Start(context);
    }

    private static Task WriteAsync(HttpContext context, IndexStatus status) =>
        context.Response.WriteAsJsonAsync(ViewOf(status), QueryJson.Default.IndexView, null, context.RequestAborted);

    private static IndexView ViewOf(IndexStatus status)
    {
        var (name, prefix, suffix, fields) = status.Definition;
        return new(
            name,
            Utf8.IsValid(prefix) ? Encoding.UTF8.GetString(prefix) : null,
            Utf8.IsValid(prefix) ? null : Base64Url.EncodeToString(prefix),
            suffix is [] ? null : Encoding.UTF8.GetString(suffix),
            JsonElement.Parse(fields),
            status.IsReady ? "ready" : "building",
            (long)status.Lag.TotalMilliseconds,
            status.Problem
        )
        {
            PassedKeys = status.IsReady ? null : status.PassedKeys,
            Widening = status.IsWidening ? true : null,
        };
    }
}
