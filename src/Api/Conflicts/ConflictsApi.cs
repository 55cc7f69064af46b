using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Regions;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Conflicts;

/// <summary>
/// Lists resolved conflicts, so that a person can check whether the right value won. The person accepts the current
/// value or replaces it, which removes the conflict from the list. The conflicts of a strong keyspace are the writes
/// that forced failovers lost.
/// </summary>
internal sealed class ConflictsApi(
    IEventualStore store,
    IEventualStates states,
    IKeyspaceDirectory directory,
    IKeyspaceCatalog catalog,
    ApiOptions options,
    IFailover? failover = null
)
{
    public const string KeyspaceParameter = "keyspace";
    public const string CursorParameter = "cursor";
    public const string LimitParameter = "limit";
    public const string IdParameter = "id";
    public const int DefaultLimit = 100;
    public const int MaxLimit = 1000;

    /// <summary>Conflicts to read when looking for one by its timestamp.</summary>
    private const int SearchLimit = 100;

    public async ValueTask<Failure?> ListAsync(HttpContext context)
    {
        var query = QueryParameters.Read(
            context,
            KeyspaceParameter,
            CursorParameter,
            LimitParameter,
            ExactValues.Parameter
        );
        var exact = ExactValues.AreAsked(context, query);
        var timeout = KeyRequest.ReadTimeout(context.Request.Headers);
        var name = KeyAddress.CheckKeyspace(query.Required(KeyspaceParameter));
        if (
            Caller.Of(context) is { } caller
            && !(caller.Key.Role == Role.Admin && name.StartsWith(KeyspaceName.SystemPrefix, StringComparison.Ordinal))
        )
            caller.Require(name, [], write: false); // admins see what a failover took from system keyspaces
        var cursor = query.Cursor();
        var after = cursor is null || LostWriteAnswers.IsCursor(cursor) ? null : ConflictCursor.Parse(cursor, name);
        var limit = query.Integer(LimitParameter, DefaultLimit, 1, MaxLimit);
        var found = await directory.FindAsync(name, timeout, context.RequestAborted);
        if (cursor is not null && found?.Family != (after is null ? KeyspaceFamily.Strong : KeyspaceFamily.Eventual))
            return Gone(name);
        if (found is { Family: KeyspaceFamily.Strong } && failover is not null)
        {
            var position = cursor is null ? [] : LostWriteAnswers.ParseCursor(cursor, name);
            await LostWriteAnswers.WriteAsync(
                context,
                name,
                await failover.ListLostAsync(name, position, limit, timeout, context.RequestAborted),
                exact
            );
            return null;
        }

        var keyspace = await RequireEventualAsync(name, context);
        var page = await store.ListConflictsAsync(keyspace.Name, after, limit, timeout, context.RequestAborted);

        if (after is not null && await IsGoneAsync(name, after.At, timeout, context.RequestAborted))
            return Gone(name);
        if (page.Failure is not null)
            return page.Failure;
        await ConflictAnswers.WriteAsync(context, keyspace.Name, EventualRequest.IsCrdt(keyspace), page, exact);
        return null;
    }

    public async ValueTask<Failure?> ResolveAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, Consistency.Parameter);
        var headers = context.Request.Headers;
        var timeout = KeyRequest.ReadTimeout(headers);
        using var deadline = Deadline.Start(context, timeout);
        var idempotencyKey = IdempotencyKey.Read(context);
        var text = (string)context.Request.RouteValues[IdParameter]!;
        var id = ConflictId.Parse(text);
        Caller.Of(context)?.Require(id.Keyspace, id.Key.Span, write: true);
        var keyspace = await RequireEventualAsync(id.Keyspace, context);
        var level = EventualLevels.Of(headers, query, keyspace, write: true);
        var bytes = await JsonBody.ReadBytesAsync(context, options.MaxRequestBytes);
        var body = JsonBody.Parse(bytes, ConflictJson.Default.ResolveBody);
        body.CheckShape();

        ResolvedWrite? written = null;
        if (await BindAsync(body, id, keyspace, deadline.Left, context.RequestAborted) is { } write)
        {
            // The hash covers the request, not the context that is read next: a repetition may read another one.
            var stamp = RequestHash.Stamp(idempotencyKey, "POST /v1/conflicts/resolve", text, bytes);
            var seen = await store.ReadAsync(
                keyspace.Name,
                id.Key,
                EventualLevels.DefaultOf(keyspace),
                deadline.Left,
                context.RequestAborted
            );
            if (seen.Failure is not null)
                return seen.Failure;
            var expiry =
                write.Kind == EventualWriteKind.Put
                    ? EventualExpiry.Latest(states.Read(keyspace.Conflict, seen.State, seen.Now), seen.Now)
                    : default;
            var result = await store.WriteAsync(
                keyspace.Name,
                write with
                {
                    Context = seen.State.IsEmpty ? default : seen.Context,
                    ExpiresAt = expiry.At,
                    TimeToLive = expiry.TimeToLive,
                },
                level,
                stamp,
                deadline.Left,
                context.RequestAborted
            );
            EventualHeaders.SetWritten(context.Response.Headers, result);
            if (result.Failure is not null)
                return result.Failure;
            written = new(result.Version.ToString(), DotText.Format(result.Dot), ContextText.Format(result.Context));
        }

        var dismissal = await store.DismissConflictAsync(
            keyspace.Name,
            id.Key,
            id.Position.Winner,
            deadline.Left,
            context.RequestAborted
        );
        if (dismissal.Failure is not null && written is null)
            return dismissal.Failure;
        await context.Response.WriteAsJsonAsync(
            new ResolvedConflict
            {
                Written = written,
                Dismissed = dismissal is { Failure: null, Found: true },
                Missing = dismissal.Missing,
                Detail = dismissal.Failure?.Detail,
            },
            context.RequestAborted
        );
        return null;
    }

    /// <summary>
    /// Whether the keyspace was deleted since it returned the cursor. Checked after reading the page, so that the page
    /// is of the same keyspace if this returns false. If the catalog is not available, this uses the node's copy, so
    /// that eventual keyspaces stay readable.
    /// </summary>
    private async ValueTask<bool> IsGoneAsync(
        string name,
        Timestamp cursor,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        KeyspaceDescriptor? keyspace;
        try
        {
            keyspace = await catalog.GetAsync(name, cancellationToken);
        }
        catch (GrainDbException)
        {
            keyspace = await directory.FindAsync(name, timeout, cancellationToken);
        }

        return keyspace is null || cursor < keyspace.CreatedAt;
    }

    private static Failure Gone(string keyspace) =>
        Failure.NotApplied(
            ErrorCode.SnapshotTooOld,
            $"The keyspace '{keyspace}' was deleted after it returned this cursor. Start again without a cursor."
        );

    private async ValueTask<KeyspaceDescriptor> RequireEventualAsync(string name, HttpContext context)
    {
        var keyspace = await directory.RequireAsync(name, context);
        return keyspace.Family == KeyspaceFamily.Eventual
            ? keyspace
            : throw BadInput.Unsupported(
                $"The keyspace '{name}' is strong, so its writes never conflict. Use an eventual keyspace."
            );
    }

    /// <summary>Converts the decision to a write; null if it accepts the current value.</summary>
    private async ValueTask<EventualWrite?> BindAsync(
        ResolveBody body,
        ConflictId id,
        KeyspaceDescriptor keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (body.Accept is true)
            return null;
        if (body.Delete is true)
            return new EventualWrite { Key = id.Key, Kind = EventualWriteKind.Delete };
        if (body.Keep is { } keep)
            return await KeepAsync(keep, id, keyspace, timeout, cancellationToken);
        if (EventualRequest.IsCrdt(keyspace))
            throw BadInput.Unsupported(
                $"Keys of '{keyspace.Name}' have the data type {KeyspaceFinder.NameOf(keyspace.Conflict)}, "
                    + "so you cannot write a value. Use accept or keep, "
                    + $"or change the key by POST /v1/crdt/{keyspace.Name}/{{key}}."
            );
        var (value, contentType) = JsonOperands.Stored(
            body.Value,
            body.Json,
            body.Value64,
            body.ContentType,
            Math.Min(options.MaxValueBytes, EventualLimits.MaxValueBytes)
        );
        return new EventualWrite
        {
            Key = id.Key,
            Kind = EventualWriteKind.Put,
            Value = value,
            ContentType = contentType,
        };
    }

    private async ValueTask<EventualWrite?> KeepAsync(
        string keep,
        ConflictId id,
        KeyspaceDescriptor keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (!DotText.TryParse(keep, out var dot))
            throw BadInput.Request(
                $"The JSON body is wrong at $.keep: '{QueryParameters.Shorten(keep)}' is not a dot. "
                    + "Use the dot of a loser: 32 hex digits, a dash and a number."
            );
        if (dot == id.Position.Winner)
            return null;
        var losers = await FindLosersAsync(dot, id, timeout, cancellationToken);
        if (EventualRequest.IsCrdt(keyspace))
            return new EventualWrite
            {
                Key = id.Key,
                Kind = EventualWriteKind.Operate,
                Operation = new(
                    CrdtAction.Set,
                    0,
                    [.. losers.Select(loser => new CrdtField(loser.Field, loser.Value))]
                ),
            };
        return losers[0] is { Deleted: false } value
            ? new EventualWrite
            {
                Key = id.Key,
                Kind = EventualWriteKind.Put,
                Value = value.Value,
                ContentType = value.ContentType,
            }
            : new EventualWrite { Key = id.Key, Kind = EventualWriteKind.Delete };
    }

    /// <summary>Finds the conflict in the list by its timestamp, which several conflicts can share.</summary>
    /// <returns>The values that the write lost: one, or one for each field of a map.</returns>
    private async ValueTask<List<ConflictLoser>> FindLosersAsync(
        Dot dot,
        ConflictId id,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var after = new ConflictPosition(id.Position.At.Next, default);
        var page = await store.ListConflictsAsync(id.Keyspace, after, SearchLimit, timeout, cancellationToken);
        if (page.Failure is { } failure)
            throw new GrainDbException(failure);
        var conflicts = page
            .Conflicts.Where(conflict =>
                conflict.Winner == id.Position.Winner && conflict.Key.Span.SequenceEqual(id.Key.Span)
            )
            .ToList();
        if (conflicts.Count == 0)
            throw BadInput.Of(
                ErrorCode.ConflictNotFound,
                "The conflict is no longer stored, nor the values that lost: "
                    + "it was resolved, or replaced by newer ones. Send the right value as value, json or value64."
            );
        var losers = conflicts.SelectMany(conflict => conflict.Losers).Where(loser => loser.Dot == dot).ToList();
        return losers.Count > 0
            ? losers
            : throw BadInput.Request(
                "The JSON body is wrong at $.keep: "
                    + $"'{DotText.Format(dot)}' is neither the winner nor a loser of this conflict."
            );
    }
}
