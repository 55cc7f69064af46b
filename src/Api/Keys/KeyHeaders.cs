using System.Globalization;
using GrainDb.Api.Idempotency;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

internal static class KeyHeaders
{
    public const string CommitTimestamp = "GrainDb-Commit-Timestamp";
    public const string ReadTimestamp = "GrainDb-Read-Timestamp";
    public const string ServedBy = "GrainDb-Served-By";
    public const string StalenessMs = "GrainDb-Staleness-Ms";
    public const string Replicas = "GrainDb-Replicas";
    public const string Session = KeyRequest.SessionHeader;
    public const string Cursor = "GrainDb-Cursor";
    public const string ExpiresAt = "GrainDb-Expires-At";
    public const string Existed = "GrainDb-Existed";
    public const string LeaseDigest = "GrainDb-Lease-Digest";

    /// <summary>Tells whether a DELETE found its key.</summary>
    public static void SetExisted(IHeaderDictionary headers, bool existed) =>
        headers[Existed] = existed ? "true" : "false";

    public static void SetWritten(IHeaderDictionary headers, WriteResult result, Timestamp session)
    {
        if (result.LeaseDigest is { } lease)
            headers[LeaseDigest] = lease;
        headers[CommitTimestamp] = result.Version.ToString();
        IdempotencyKey.SetReplay(headers, result.IsRepeated);
        if (result.Replicas.Count > 0)
            headers[Replicas] = string.Join(", ", result.Replicas.Select(vote => $"{vote.Node}={NameOf(vote.Reply)}"));
        SetServed(headers, result.ServedBy, Timestamp.Later(session, result.Version));
    }

    /// <param name="read">The snapshot that was read.</param>
    /// <param name="staleness">
    /// Highest possible age of the snapshot; null from the leader, and if a follower does not know it.
    /// </param>
    /// <param name="servedBy">The replica that answered; null if none was reached.</param>
    /// <param name="session">Timestamp of the request's session token; zero for none.</param>
    public static void SetRead(
        IHeaderDictionary headers,
        Timestamp read,
        TimeSpan? staleness,
        ServedBy? servedBy,
        Timestamp session
    )
    {
        headers[ReadTimestamp] = read.ToString();
        if (StalenessOf(staleness, servedBy) is { } milliseconds)
            headers[StalenessMs] = milliseconds.ToString(CultureInfo.InvariantCulture);
        SetServed(headers, servedBy, Timestamp.Later(session, read));
    }

    public static void SetCommitted(IHeaderDictionary headers, Timestamp committed, bool isRepeated, Timestamp session)
    {
        headers[CommitTimestamp] = committed.ToString();
        IdempotencyKey.SetReplay(headers, isRepeated);
        SetServed(headers, servedBy: null, Timestamp.Later(session, committed));
    }

    /// <summary>
    /// Writes the headers of a read in a transaction. It has no staleness, because the transaction determines the
    /// snapshot.
    /// </summary>
    public static void SetSnapshot(IHeaderDictionary headers, Timestamp read, ServedBy? servedBy, Timestamp session)
    {
        headers[ReadTimestamp] = read.ToString();
        SetServed(headers, servedBy, Timestamp.Later(session, read));
    }

    /// <param name="servedBy">The replica that answered; null if none was reached.</param>
    /// <param name="seen">Highest timestamp that the session has seen; zero for none.</param>
    public static void SetServed(IHeaderDictionary headers, ServedBy? servedBy, Timestamp seen)
    {
        if (!seen.IsZero)
            headers[Session] = SessionToken.Format(seen);
        if (servedBy is not null)
            headers[ServedBy] = Format(servedBy);
    }

    /// <summary>
    /// Returns the highest possible age in milliseconds, rounded up; 0 from a leader, null if a follower does not know
    /// it.
    /// </summary>
    public static long? StalenessOf(TimeSpan? staleness, ServedBy? servedBy) =>
        staleness is null && servedBy is { Role: not ReplicaRole.Leader }
            ? null
            : (long)Math.Ceiling(Math.Max(0, staleness.GetValueOrDefault().TotalMilliseconds));

    public static string NameOf(ReplicaRole role) =>
        role switch
        {
            ReplicaRole.Leader => "leader",
            ReplicaRole.Reader => "reader",
            _ => "follower",
        };

    public static string NameOf(ReplicaReply reply) =>
        reply switch
        {
            ReplicaReply.Ok => "ok",
            ReplicaReply.Timeout => "timeout",
            ReplicaReply.Error => "error",
            _ => throw new ArgumentOutOfRangeException(nameof(reply), reply, "Unknown reply."),
        };

    public static string Format(ServedBy servedBy) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"region={servedBy.Region}, range={servedBy.Range.Value}, node={servedBy.Node}, "
                + $"role={NameOf(servedBy.Role)}"
        );
}
