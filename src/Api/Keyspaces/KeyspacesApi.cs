using System.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Keyspaces;

internal sealed class KeyspacesApi(IKeyspaceCatalog catalog, IKeyspaceDirectory directory, ApiOptions options)
{
    public const string ConfirmParameter = "confirm";
    public const string SkipBackupParameter = "skipBackup";
    public const string AwaitsBackupHeader = "GrainDb-Awaits-Backup";

    public async Task<Ok<KeyspaceList>> ListAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        var keyspaces = await catalog.ListAsync(deadline.Token);
        var caller = Caller.Of(context);
        return TypedResults.Ok(
            new KeyspaceList([
                .. keyspaces
                    .Where(keyspace => caller?.Sees(keyspace.Name) != false)
                    .Select(keyspace => ViewFor(caller, keyspace)),
            ])
        );
    }

    public async Task<Ok<KeyspaceView>> GetAsync(string name, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        var caller = Caller.Of(context);
        if (caller?.Sees(name) == false)
            throw Caller.OutOfScope();
        var keyspace = KeyspaceName.IsValid(name) ? await catalog.GetAsync(name, deadline.Token) : null;
        return keyspace is null ? throw NotFound(name) : TypedResults.Ok(ViewFor(caller, keyspace));
    }

    public async Task<Results<Created<KeyspaceView>, Ok<KeyspaceView>>> PutAsync(string name, HttpContext context)
    {
        if (Repetition.RepeaterOf(context) is { } caller)
            return TypedResults.Ok(
                await Repetition.RequireAsync("keyspace", () => FindSameAsync(name, caller, context))
            );

        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        var idempotencyKey = IdempotencyKey.Read(context);
        var bytes = await JsonBody.ReadOptionalBytesAsync(context, options.MaxRequestBytes);
        var stamp = RequestHash.Stamp(idempotencyKey, "PUT /v1/keyspaces", name, bytes);
        var change = await catalog.CreateAsync(Bind(name, bytes), stamp, deadline.Token);
        IdempotencyKey.SetReplay(context.Response.Headers, change.IsRepeated);
        return change.Created
            ? TypedResults.Created($"/v1/keyspaces/{change.Keyspace.Name}", KeyspaceView.Of(change.Keyspace))
            : TypedResults.Ok(KeyspaceView.Of(change.Keyspace));
    }

    public async Task<Ok<KeyspaceView>> PatchAsync(string name, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        var idempotencyKey = IdempotencyKey.Read(context);
        var bytes = await JsonBody.ReadBytesAsync(context, options.MaxRequestBytes);
        var patch = KeyspaceBinder.BindPatch(name, JsonBody.Parse(bytes, KeyspaceJson.Default.KeyspaceBody));
        if (
            patch is not { Retention: null, DefaultIsolation: null }
            && await directory.FindAsync(name, KeyRequest.ReadTimeout(context.Request.Headers), deadline.Token)
                is { Family: KeyspaceFamily.Eventual }
        )
        {
            throw BadInput.Unsupported(
                $"The keyspace '{name}' is eventual, so it has neither retention nor defaultIsolation: "
                    + "it keeps no old versions and has no transactions."
            );
        }

        var stamp = RequestHash.Stamp(idempotencyKey, "PATCH /v1/keyspaces", name, bytes);
        var change = await catalog.UpdateAsync(name, patch, stamp, deadline.Token);
        IdempotencyKey.SetReplay(context.Response.Headers, change.IsRepeated);
        return TypedResults.Ok(KeyspaceView.Of(change.Keyspace) with { Operation = change.Operation });
    }

    public async Task<NoContent> DeleteAsync(string name, HttpContext context)
    {
        KeyspaceBinder.CheckName(name);
        using var deadline = Deadline.Start(context);
        var query = QueryParameters.Read(context, ConfirmParameter, SkipBackupParameter);
        if (query.Text(ConfirmParameter) != name)
            throw BadInput.Request(
                $"This would delete the keyspace with all its keys. Confirm it with ?{ConfirmParameter}={name}."
            );
        var stamp = RequestHash.Stamp(IdempotencyKey.Read(context), "DELETE /v1/keyspaces", name);
        var change = query.Flag(SkipBackupParameter)
            ? await catalog.DeleteWithoutBackupAsync(name, stamp, deadline.Token)
            : await catalog.DeleteAsync(name, stamp, deadline.Token);
        IdempotencyKey.SetReplay(context.Response.Headers, change.IsRepeated);
        if (change.AwaitsBackup)
            context.Response.Headers[AwaitsBackupHeader] = "true";
        return TypedResults.NoContent();
    }

    /// <summary>
    /// Asks the catalog, and not this node's view of it, which may still have a keyspace that has been deleted.
    /// </summary>
    private async Task<KeyspaceView?> FindSameAsync(string name, Caller caller, HttpContext context)
    {
        QueryParameters.Read(context);
        caller.RequireKeyspace(name);
        using var deadline = Deadline.Start(context);
        var requested = Bind(name, await JsonBody.ReadOptionalBytesAsync(context, options.MaxRequestBytes));

        // Otherwise the answer would confirm a guess at keys outside the caller's scopes.
        var visible = VisibleTo(caller, requested);
        if (
            visible.SplitKeys.Count != requested.SplitKeys.Count
            || visible.Regions?.Rules.Count != requested.Regions?.Rules.Count
        )
            return null;
        return await catalog.GetAsync(name, deadline.Token) is { } existing && catalog.Repeats(requested, existing)
            ? ViewFor(caller, existing)
            : null;
    }

    private static KeyspaceDescriptor Bind(string name, byte[] body) =>
        KeyspaceBinder.Bind(
            name,
            body.Length == 0 ? new KeyspaceBody() : JsonBody.Parse(body, KeyspaceJson.Default.KeyspaceBody)
        );

    private static KeyspaceView ViewFor(Caller? caller, KeyspaceDescriptor keyspace) =>
        KeyspaceView.Of(caller is null ? keyspace : VisibleTo(caller, keyspace));

    /// <summary>Split keys and prefixes are keys, so a caller sees only those in its scopes.</summary>
    private static KeyspaceDescriptor VisibleTo(Caller caller, KeyspaceDescriptor keyspace) =>
        keyspace with
        {
            SplitKeys = [.. keyspace.SplitKeys.Where(key => caller.Covers(keyspace.Name, key))],
            Regions = keyspace.Regions is { } regions
                ? regions with
                {
                    Rules =
                    [
                        .. regions.Rules.Where(rule =>
                            caller.Covers(keyspace.Name, Encoding.UTF8.GetBytes(rule.Prefix))
                        ),
                    ],
                }
                : null,
        };

    public static GrainDbException NotFound(string name) =>
        BadInput.Of(ErrorCode.KeyspaceNotFound, $"There is no keyspace '{QueryParameters.Shorten(name)}'.");
}
