using GrainDb.Api.Keys;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Server.Backend;

/// <summary>
/// Converts the engine's results to the client's. It copies all that the caller keeps, because the node shares its
/// memory with all readers.
/// </summary>
internal static class NodeReplies
{
    public static Blob ToBlob(ReadOnlyMemory<byte> value, string mediaType, bool keepsBytes) =>
        keepsBytes ? new(value.ToArray(), MediaType.ToServe(mediaType)) : new(value, mediaType);

    public static DateTimeOffset? ToExpiry(Timestamp expiresAt) => expiresAt.IsZero ? null : expiresAt.ToTime();

    public static StoredRow ToRow(ScanItem item, bool keepsBytes) =>
        new(
            new(item.Key.ToArray()),
            ToBlob(item.Value, item.ContentType, keepsBytes),
            ToText(item.Version),
            ToExpiry(item.ExpiresAt),
            item.LeaseDigest
        );

    public static KeyRead ToKeyRead(Key key, ReadResult read, bool keepsBytes)
    {
        var snapshot = (long)read.ReadTimestamp.Value;
        if (!read.Found)
            return new(Row: null, snapshot);
        var value = ToBlob(read.Value, read.ContentType, keepsBytes);
        var expiresAt = ToExpiry(read.ExpiresAt.GetValueOrDefault());
        return new(new(key, value, ToText(read.Version), expiresAt, read.LeaseDigest), snapshot);
    }

    /// <summary>Lets a session see what a call has read or written.</summary>
    public static void Advance(Session? session, Timestamp seen)
    {
        if (session is not null && !seen.IsZero)
            session.Advance(SessionToken.Format(Timestamp.Later(seen, NodeRequests.SeenBy(session))), seen.ToString());
    }

    /// <summary>A value that the reading transaction wrote itself has no version yet.</summary>
    private static string ToText(Timestamp version) => version.IsZero ? "" : version.ToString();
}
