using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Server.Backend;

/// <summary>
/// Converts the client's arguments to the engine's. It copies keys and values, because the node keeps its memory and
/// shares it with all readers. It throws the engine's failures, so use it within a call of <see cref="NodeAccess"/>.
/// </summary>
internal static class NodeRequests
{
    public static byte[] ToBytes(Key key) =>
        KeyLimits.Check(key.Bytes) is { } wrong ? throw new NodeException(wrong) : key.Bytes.ToArray();

    /// <summary>The highest timestamp that a session has seen; zero for none.</summary>
    public static Timestamp SeenBy(Session? session) => SessionToken.Parse(session?.Token);

    /// <summary>Refuses a damaged token before a write. Afterwards the refusal would deny its effect.</summary>
    public static void CheckSession(Session? session) => _ = SeenBy(session);

    public static ReadConsistency ToConsistency(ReadView view) =>
        view.Level.Header is { } level
            ? Consistency.ParseRead(level, SeenBy(view.Session))
            : ReadConsistency.Linearizable;

    public static IsolationLevel? ToLevel(Isolation isolation) =>
        isolation switch
        {
            Isolation.Default => null,
            Isolation.Serializable => IsolationLevel.Serializable,
            _ => IsolationLevel.Snapshot,
        };

    public static Timestamp ToVersion(string? text) =>
        EntityTags.TryParseVersion(text, quoted: false, out var version)
            ? version
            : throw BadInput.Request(
                $"The version is '{QueryParameters.Shorten(text ?? "")}'; it must be the 16 hex digits of an entry."
            );

    public static TransactWrite ToWrite(KeyChange change, KeyCondition condition = default)
    {
        var keyspace = change.Key.Keyspace;
        KeyAddress.RefuseSystem(keyspace);
        var key = ToBytes(change.Key.Key);
        var required = condition switch
        {
            { Version: { } version } => new(ConditionKind.VersionEquals, ToVersion(version)),
            { Exists: true } => new(ConditionKind.Exists, Timestamp.Zero),
            { Exists: false } => new(ConditionKind.NotExists, Timestamp.Zero),
            _ => WriteCondition.None,
        };
        var ttlText = change.Ttl is { } time ? Ttl.Format(time) : null;
        var ttl = TimeToLive.Parse(ttlText);
        if (change.Value is { } value)
        {
            var put = ttl.Put(key, value.Bytes.ToArray(), MediaType.Check(value.MediaType), required)
                .Obeying(UniqueNames.Parse(change.UniqueRules));
            return new(keyspace, put, Increment: null) { Lease = LeasedPuts.Parse(change.Lease, ttlText) };
        }

        var kind = change.Increment is null ? WriteKind.Delete : WriteKind.Put;
        return new(keyspace, new(key, kind, Value: default, ContentType: "", required, ttl.Duration), change.Increment);
    }

    public static TransactCheck ToCheck(QualifiedKey key, KeyCondition condition)
    {
        var kind = condition switch
        {
            { Exists: true } => CheckKind.Exists,
            { Exists: false } => CheckKind.NotExists,
            { AtLeast: not null } => CheckKind.AtLeast,
            { AtMost: not null } => CheckKind.AtMost,
            _ => CheckKind.VersionEquals,
        };
        var version = kind == CheckKind.VersionEquals ? ToVersion(condition.Version) : Timestamp.Zero;
        return new(key.Keyspace, ToBytes(key.Key), kind, version, Value: default)
        {
            Bound = condition.AtLeast ?? condition.AtMost ?? 0,
        };
    }

    /// <summary>The keys of a range, in ascending order and without their values.</summary>
    public static ScanQuery ToInterval(KeyRange range)
    {
        var start = ToBound(range.Start);
        var interval = range.IsPrefix
            ? ScanQueries.Of(prefix: start, start: null, end: null)
            : ScanQueries.Of(prefix: null, start, range.End is { } end ? ToBound(end) : null);
        return interval with { KeysOnly = true };
    }

    public static byte[] ToBound(Key bound) => bound.Bytes.IsEmpty ? [] : ToBytes(bound);

    /// <summary>Reads a page of a scan with the cursors of HTTP.</summary>
    public static async ValueTask<StoredPage> ScanAsync(
        ReadView view,
        PageRequest request,
        Func<ScanQuery, ValueTask<ScanResult>> scan
    )
    {
        if (request.Limit is < 1 or > KeyLimits.MaxScanLimit)
            throw BadInput.Request($"The limit is {request.Limit}; it must be from 1 to {KeyLimits.MaxScanLimit}.");
        var first = ToInterval(request.Range) with
        {
            Limit = request.Limit,
            Reverse = request.Range.IsDescending,
            KeysOnly = request.KeysOnly,
        };
        var query = request.Cursor is { } cursor
            ? ScanCursor.Parse(cursor, Hash()).Continue(first, keepsSnapshot: !request.LeavesSnapshot)
            : first;

        var page = await scan(query);
        if (page.Failure is { } failure)
            throw new NodeException(GoneCursor.Of(failure, view.Keyspace, continues: request.Cursor is not null));
        var next = page.ResumeKey is { } resume ? new ScanCursor(Hash(), page.ReadTimestamp, resume).Format() : null;
        var rows = page.Items.Select(item => NodeReplies.ToRow(item, view.KeepsBytes));
        return new(rows, LastKey: null, next, page.ReadTimestamp.ToString());

        ulong Hash() => ScanCursor.Hash(view.Keyspace, first);
    }
}
