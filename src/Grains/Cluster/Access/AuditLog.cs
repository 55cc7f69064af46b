using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Access;

/// <summary>
/// The audit log as rows of <see cref="SystemKeyspaces.Audit"/>. The first entry creates that keyspace, so a database
/// without API keys has no range for it. An entry is written before its act and replaced after it. So a crash in
/// between leaves an entry without a status.
/// </summary>
internal sealed partial class AuditLog(
    NodeOptions node,
    CatalogCache catalog,
    KeyspaceCatalog keyspaces,
    SystemTransactions transactions,
    IKeyValueStore keys,
    HybridLogicalClock clock,
    TimeProvider time,
    ILogger<AuditLog> logger
) : IAuditLog
{
    private static readonly TimeSpan Retention = TimeSpan.FromDays(365);

    /// <summary>How long an act waits for its entry. The node keeps trying to store the entry after that.</summary>
    private static readonly TimeSpan EntryTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan StoreTime = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    public async Task<AuditEntry> BeginAsync(string action, string target, ApiKey? by, string? address)
    {
        var now = clock.Now().ToString();
        var id = now + RandomNumberGenerator.GetHexString(AuditEntry.IdLength - now.Length, lowercase: true);
        var entry = new AuditEntry(
            id,
            time.GetUtcNow(),
            node.Name,
            by?.Id,
            by?.Name,
            address,
            action,
            target,
            Status: null,
            Detail: null
        );
        await RecordAsync(entry);
        return entry;
    }

    public Task EndAsync(AuditEntry entry, int status, string? detail) =>
        RecordAsync(entry with { Status = status, Detail = detail });

    public async Task<IReadOnlyList<AuditEntry>> ListAsync(
        string? before,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var entries = new List<AuditEntry>();
        var resume = before is null ? null : Encoding.ASCII.GetBytes(before);
        var query = new ScanQuery(default, End: null, Timestamp.Zero, limit, Reverse: true, KeysOnly: false, resume);
        await foreach (var page in keys.ScanPagesAsync(SystemKeyspaces.Audit, query, limit, budget, cancellationToken))
        {
            if (page.Failure is { } failure)
                return failure.Code == ErrorCode.KeyspaceNotFound ? [] : throw new GrainDbException(failure);
            entries.AddRange(
                page.Items.Select(row =>
                    JsonSerializer.Deserialize<AuditEntry>(row.Value.Span, JsonSerializerOptions.Web)!
                )
            );
        }

        return entries;
    }

    private async Task RecordAsync(AuditEntry entry)
    {
        var json = JsonSerializer.Serialize(entry, JsonSerializerOptions.Web);
        Recorded(logger, json);
        await StoreAsync(entry, json)
            .WaitAsync(EntryTimeout, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task StoreAsync(AuditEntry entry, string json)
    {
        var key = Encoding.ASCII.GetBytes(entry.Id);
        var request = new TransactRequest
        {
            // A beginning that is stored late must not replace the end.
            Checks = entry.Status is null
                ? [new TransactCheck(SystemKeyspaces.Audit, key, CheckKind.NotExists, Timestamp.Zero, default)]
                : [],
            Writes =
            [
                new(
                    SystemKeyspaces.Audit,
                    new KeyWrite(
                        key,
                        WriteKind.Put,
                        Encoding.UTF8.GetBytes(json),
                        MetaRows.ContentType,
                        WriteCondition.None,
                        Retention
                    ),
                    Increment: null
                ),
            ],
        };
        var budget = new TimeBudget(time, StoreTime);
        while (await TryStoreAsync(request, budget.Left) is { } reason)
        {
            if (await budget.TryPauseAsync(RetryPause, CancellationToken.None))
                continue;
            NotStored(logger, reason, json);
            return;
        }
    }

    /// <returns>Why the entry may not be stored; null if it is.</returns>
    private async Task<string?> TryStoreAsync(TransactRequest request, TimeSpan timeout)
    {
        try
        {
            // The default keyspace is created only while the database has no other.
            if (catalog.Current is not { Catalog.IsFresh: false } snapshot)
                return "the database is being created";
            if (snapshot.FindActive(SystemKeyspaces.Audit) is null)
                await keyspaces.EnsureAsync(SystemKeyspaces.AuditKeyspace, CancellationToken.None);
            return (await transactions.TransactAsync(request, timeout, CancellationToken.None)).Failure?.Detail;
        }
        catch (Exception exception)
        {
            return exception.Message;
        }
    }

    [LoggerMessage(2150, LogLevel.Information, "audit: {Entry}")]
    private static partial void Recorded(ILogger logger, string entry);

    [LoggerMessage(
        2151,
        LogLevel.Error,
        "the audit log may lack an entry ({Reason}): {Entry} (keep this line, and look for ranges without a majority)"
    )]
    private static partial void NotStored(ILogger logger, string reason, string entry);
}
