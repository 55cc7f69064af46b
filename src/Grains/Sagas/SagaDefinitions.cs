using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Saga definitions, stored as rows of <c>system.sagas</c>. They never change, so this node caches those that it has
/// read. While their home is unreachable, it reads them from its region's reader. A definition that the reader lacks
/// may still exist, so that stays a failure of the region.
/// </summary>
internal sealed class SagaDefinitions(
    SagaRows rows,
    IKeyValueStore keys,
    CatalogCache catalog,
    SagaServiceRegistry services,
    RegisteredActions registered,
    IEnumerable<SagaDefinition> builtIn,
    TimeProvider time,
    ILogger<SagaDefinitions> logger
)
{
    /// <summary>Beyond this number the cache is cleared.</summary>
    private const int MaxKnown = 1_000;

    public static readonly ReadConsistency FromReader = new(
        ReadLevel.Eventual,
        MaxStaleness: default,
        Seen: default,
        LocalOnly: false
    );

    private readonly ConcurrentDictionary<(string Name, int Version), SagaDefinition> _known = new();

    /// <summary>Whether a definition that is known is the built-in one, and not a user's of the same version.</summary>
    private readonly ConditionalWeakTable<SagaDefinition, StrongBox<bool>> _isBuiltIn = [];

    /// <summary>Whether all nodes can read what 0.8.0 has added to definitions and logs.</summary>
    public bool IsUpgraded => catalog.Current?.AllNodesKnow(NodeRow.FormatOf080) == true;

    /// <summary>Validates and stores a definition. Storing the same definition again succeeds.</summary>
    public async Task<SagaDefinitionAnswer> PutAsync(
        string name,
        int version,
        ReadOnlyMemory<byte> json,
        IdempotencyStamp? stamp,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (json.Length > SagaLimits.MaxDocumentBytes)
            return SagaDefinitionAnswer.Failed(
                Failure.NotApplied(
                    ErrorCode.RequestTooLarge,
                    $"the definition has {json.Length} bytes; the limit is {SagaLimits.MaxDocumentBytes}"
                )
            );
        var draft = SagaDraft.Read(name, version, json.Span, out var problems);
        if (draft is null)
            return SagaDefinitionAnswer.Failed(Unusable(problems));
        var actions = await registered.ReadAsync(services.FindUnlisted(draft.Definition), budget, cancellationToken);
        if (actions.Failure is not null)
            return SagaDefinitionAnswer.Failed(actions.Failure);
        problems = [.. services.FindProblems(draft.Definition, actions.ByService)];
        if (problems.Count > 0)
            return SagaDefinitionAnswer.Failed(Unusable(problems));
        var answer = await PutNewAsync(draft, stamp, budget, cancellationToken);
        if (answer.Failure is not { Code: ErrorCode.SagaDefinitionExists or ErrorCode.InvalidRequest })
            return answer;

        // What an earlier release has stored can be stored again, though it has other defaults, or would be refused.
        var there = await ReadAsync(name, version, budget.Left, cancellationToken);
        if (there.Definition is { } found)
            return draft.Repeats(found.Hash) ? there : answer;
        return there.Failure!.Code == ErrorCode.SagaDefinitionNotFound ? answer : there;
    }

    private async Task<SagaDefinitionAnswer> PutNewAsync(
        SagaDraft draft,
        IdempotencyStamp? stamp,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        List<string> problems = [.. draft.Definition.FindUnreachable(), .. draft.Definition.FindUnsupportedPaths()];
        if (problems.Count > 0)
            return SagaDefinitionAnswer.Failed(Unusable(problems));

        // A definition keeps its format for ever, so an outdated view of the nodes must not choose it.
        if (!IsUpgraded)
            await catalog.TryRefreshAsync(budget.Left / 2, cancellationToken);
        if (catalog.Current is not { Catalog.IsFresh: false })
            return SagaDefinitionAnswer.Failed(SagaRows.NotCreated(SystemKeyspaces.Sagas));
        return draft.ToStore(IsUpgraded, out var newMembers) is { } definition
            ? await PutAsync(definition, stamp, budget.Left, cancellationToken)
            : SagaDefinitionAnswer.Failed(
                Failure.NotApplied(
                    ErrorCode.InvalidRequest,
                    $"the definition needs release 0.8.0 on all nodes, because of {string.Join("; ", newMembers)}"
                )
            );
    }

    /// <summary>Stores a valid definition. Storing the same definition again succeeds.</summary>
    public async Task<SagaDefinitionAnswer> PutAsync(
        SagaDefinition definition,
        IdempotencyStamp? stamp,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var canonical = SagaDefinitionJson.Encode(definition);
        var stored = new StoredSagaDefinition(
            definition.Name,
            definition.Version,
            SagaDefinitionJson.HashOf(canonical),
            canonical
        );
        var write = SagaRows.Put(
            SagaKeys.Definition(definition.Name, definition.Version),
            canonical,
            ConditionKind.NotExists
        );
        var result = await rows.WriteAsync(SystemKeyspaces.Sagas, [write], stamp, mayRepeatStamp: true, budget.Left);
        if (result.Failure is null)
            return new SagaDefinitionAnswer
            {
                Definition = stored,
                IsNew = true,
                IsRepeated = result.IsRepeated,
            };
        if (result.Failure.Code != ErrorCode.VersionMismatch)
            return SagaDefinitionAnswer.Failed(result.Failure);
        var there = await ReadAsync(definition.Name, definition.Version, budget.Left, cancellationToken);
        return there.Definition is { } found && found.Hash != stored.Hash
            ? SagaDefinitionAnswer.Failed(
                Failure.NotApplied(
                    ErrorCode.SagaDefinitionExists,
                    $"{definition.Name} version {definition.Version} already exists with hash {found.Hash}, "
                        + $"this one has {stored.Hash}; use another version number"
                )
            )
            : there;
    }

    /// <summary>Returns a definition that can be run.</summary>
    public async Task<(Failure? Failure, SagaDefinition? Definition)> FindAsync(
        string name,
        int version,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (_known.TryGetValue((name, version), out var known))
            return (null, known);
        var stored = await ReadAsync(name, version, budget.Left, cancellationToken);

        // A node is ready before BuiltInSagas has stored them.
        if (
            stored.Failure is { Code: ErrorCode.SagaDefinitionNotFound }
            && builtIn.FirstOrDefault(own => own.Name == name && own.Version == version) is { } missing
        )
        {
            stored = await PutAsync(missing, stamp: null, budget.Left, cancellationToken);
            if (stored.Failure is { } failure)
                return (
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"the definition '{name}' is not stored yet: {failure.Detail}"
                    ),
                    null
                );
        }

        if (stored.Failure is not null)
            return (stored.Failure, null);
        var definition = SagaDefinitionJson.Read(name, version, stored.Definition!.Definition.Span, out var problems)
            ?? throw new InvalidDataException(
                $"definition {name} version {version} cannot be read: {string.Join("; ", problems)}"
            );
        if (definition.FindUnsupportedPaths() is [var unsupported, ..])
            SagasLog.UnsupportedPath(logger, name, version, unsupported);

        // The node then knows which actions are transactional, and bounds their calls from the first one on.
        var actions = await registered.ReadAsync(services.FindUnlisted(definition), budget, cancellationToken);
        if (actions.Failure is not null)
            return (actions.Failure, null);
        if (_known.Count >= MaxKnown)
            _known.Clear();
        return (null, _known[(name, version)] = services.ToRunnable(definition));
    }

    /// <summary>Returns the definition with which a start begins its saga.</summary>
    public async Task<(Failure? Failure, SagaDefinition? Definition)> FindAsync(
        SagaStart start,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (start.Version is not { } version)
            return await FindNewestAsync(start.Definition, timeout, cancellationToken);
        var budget = new TimeBudget(time, timeout);

        // A user of an earlier release may have stored a definition under the number of the later version.
        if (
            start.PrefersLaterBuiltIn
            && builtIn.FirstOrDefault(own => own.Name == start.Definition && own.Version > version) is { } later
        )
        {
            var found = await FindAsync(later.Name, later.Version, timeout, cancellationToken);
            if (found.Definition is null || IsSame(found.Definition, later))
                return found;
        }

        return await FindAsync(start.Definition, version, budget.Left, cancellationToken);
    }

    private bool IsSame(SagaDefinition known, SagaDefinition own) =>
        _isBuiltIn
            .GetValue(known, _ => new(SagaDefinitionJson.Encode(known).SequenceEqual(SagaDefinitionJson.Encode(own))))
            .Value;

    /// <summary>Returns the newest version of a definition that can be run.</summary>
    public async Task<(Failure? Failure, SagaDefinition? Definition)> FindNewestAsync(
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var prefix = SagaKeys.Definitions(name);
        var query = new ScanQuery(
            prefix,
            ScanQuery.EndOfPrefix(prefix),
            Timestamp.Zero,
            1,
            Reverse: true,
            KeysOnly: true,
            ResumeKey: null
        );
        var page = await ReadFirstAsync(query, default, budget, cancellationToken);
        if (page.Failure is { Code: ErrorCode.RegionUnreachable })
        {
            var fromReader = await ReadFirstAsync(query, FromReader, budget, cancellationToken);
            var versions = _known
                .Keys.Where(known => known.Name == name)
                .Select(known => known.Version)
                .Concat(fromReader.Items.Select(item => VersionOf(item.Key)))
                .ToList();
            if (versions.Count > 0)
                return await FindAsync(name, versions.Max(), budget.Left, cancellationToken);
        }

        if (page.Failure is { } failure)
            return (SagaRows.ToUnavailable(failure), null);
        var newest =
            page.Items.Count > 0
                ? VersionOf(page.Items[0].Key)
                : builtIn.Where(own => own.Name == name).Max(own => (int?)own.Version);
        return newest is null
            ? (Failure.NotApplied(ErrorCode.SagaDefinitionNotFound, $"there is no definition '{name}'"), null)
            : await FindAsync(name, newest.Value, budget.Left, cancellationToken);
    }

    /// <summary>Returns a definition as it is stored.</summary>
    public async Task<SagaDefinitionAnswer> ReadAsync(
        string name,
        int version,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var key = SagaKeys.Definition(name, version);
        var read = await keys.ReadAsync(
            SystemKeyspaces.Sagas,
            key,
            Timestamp.Zero,
            default,
            budget.Left,
            cancellationToken
        );
        if (
            read.Failure is { Code: ErrorCode.RegionUnreachable }
            && await keys.ReadAsync(
                SystemKeyspaces.Sagas,
                key,
                Timestamp.Zero,
                FromReader,
                budget.Left,
                cancellationToken
            )
                is { Failure: null, Found: true } fromReader
        )
        {
            read = fromReader;
        }

        if (read.Failure is { } failure)
            return SagaDefinitionAnswer.Failed(SagaRows.ToUnavailable(failure));
        return read.Found
            ? new SagaDefinitionAnswer { Definition = ToStored(name, version, read.Value) }
            : SagaDefinitionAnswer.Failed(
                Failure.NotApplied(
                    ErrorCode.SagaDefinitionNotFound,
                    $"there is no definition '{name}' version {version}"
                )
            );
    }

    /// <summary>Returns a page of all definitions, ordered by name and version.</summary>
    /// <param name="after">Key of the last definition on the previous page; null for the first page.</param>
    /// <param name="limit">At most this many definitions.</param>
    /// <param name="timeout">Time for the request.</param>
    /// <param name="cancellationToken">Ends the request.</param>
    public async Task<(Failure? Failure, IReadOnlyList<StoredSagaDefinition> Items, byte[]? Resume)> ListAsync(
        byte[]? after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var prefix = SagaKeys.Definitions(null);
        var page = await keys.ScanAsync(
            SystemKeyspaces.Sagas,
            new ScanQuery(
                prefix,
                ScanQuery.EndOfPrefix(prefix),
                Timestamp.Zero,
                limit,
                Reverse: false,
                KeysOnly: false,
                ResumeKey: after
            ),
            default,
            timeout,
            cancellationToken
        );
        if (page.Failure is { } failure)
            return (SagaRows.ToUnavailable(failure), [], null);
        return (
            null,
            [.. page.Items.Select(item => ToStored(NameOf(item.Key), VersionOf(item.Key), item.Value))],
            page.ResumeKey
        );
    }

    /// <summary>A page that is late can end before its first key.</summary>
    private async Task<ScanResult> ReadFirstAsync(
        ScanQuery query,
        ReadConsistency consistency,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var pages = ScanPages.ReadAsync(query, next =>
            keys.ScanAsync(SystemKeyspaces.Sagas, next, consistency, budget.Left, cancellationToken)
        );
        return await pages.FirstAsync(
            page => page is not { Failure: null, Items: [], ResumeKey: not null },
            CancellationToken.None
        );
    }

    private static Failure Unusable(IEnumerable<string> problems) =>
        Failure.NotApplied(ErrorCode.InvalidRequest, $"invalid definition: {string.Join("; ", problems)}");

    private static StoredSagaDefinition ToStored(string name, int version, ReadOnlyMemory<byte> canonical) =>
        new(name, version, SagaDefinitionJson.HashOf(canonical.Span), canonical);

    private static string NameOf(ReadOnlyMemory<byte> key) => Encoding.UTF8.GetString(key.Span).Split('/')[1];

    private static int VersionOf(ReadOnlyMemory<byte> key) =>
        int.Parse(Encoding.UTF8.GetString(key.Span).Split('/')[2], NumberStyles.None, CultureInfo.InvariantCulture);
}
