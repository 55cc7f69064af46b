using System.Security.Cryptography;
using System.Text;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// The settings that must be the same on every node. Each node writes its own into its row. A difference is only
/// logged, because a setting is changed one node after the other. One caller at a time.
/// </summary>
internal sealed partial class SharedSettings(
    NodeOptions node,
    IWalFileSystem files,
    IEnumerable<BucketOpener> openers,
    LiveNodes live,
    ILogger<SharedSettings> logger
)
{
    private const int DigestBytes = 4;

    private readonly IReadOnlyDictionary<string, string> _own = Of(node, AccountOf(node, files, openers));
    private IReadOnlyList<string> _logged = [];

    /// <summary><paramref name="account"/> is the storage account, if the backups are in Azure.</summary>
    public static IReadOnlyDictionary<string, string> Of(NodeOptions node, string? account = null) =>
        new Dictionary<string, string>(
            node.SharedHostSettings.Concat(ScheduleSettings.ForRow(node)).Concat(StoreOf(node, account)),
            StringComparer.Ordinal
        )
        {
            ["MaxValueBytes"] = $"{node.MaxValueBytes}",
            ["SagaRetentionHours"] = FormattableString.Invariant($"{node.SagaRetention.TotalHours}"),
            ["DeadNodeMinutes"] = FormattableString.Invariant($"{node.DeadNodeTimeout.TotalMinutes}"),
            ["SagaTargets"] = Digest(node.SagaHttp.AllowedTargets),
            ["SagaServices"] = Digest(node.SagaHttp.Services.SelectMany(LinesOf)),
        };

    /// <summary>
    /// This node's settings for its row: the stored object if that has them, so that the row stays equal.
    /// </summary>
    public IReadOnlyDictionary<string, string> For(NodeRow? row) =>
        row?.Settings is { } stored && stored.Count == _own.Count && !stored.Except(_own).Any() ? stored : _own;

    /// <summary>Logs each new difference among the live nodes, and the end of the last one.</summary>
    public void Compare(CatalogSnapshot snapshot)
    {
        var differences = SettingDifferences.Describe(
            snapshot.Members.Where(row => live.Find(row.Name) is not null).Select(row => (row.Name, row.Settings))
        );
        foreach (var difference in differences.Except(_logged, StringComparer.Ordinal))
            Differs(logger, difference);
        if (differences.Count == 0 && _logged.Count > 0)
            Agree(logger);
        _logged = differences;
    }

    /// <summary>Nodes without a schedule may each have a directory of their own.</summary>
    private static IEnumerable<KeyValuePair<string, string>> StoreOf(NodeOptions node, string? account)
    {
        if (ScheduleSettings.Of(node) is null)
            yield break;
        var place = node.BackupDirectory!.TrimEnd('/', '\\');
        var isS3 = BucketAddress.KindOf(place) == BucketKind.S3;
        yield return new("Backups", Digest([place, (isS3 ? node.S3Endpoint?.TrimEnd('/') : account) ?? ""]));
        if (isS3)
            yield return new("S3Encryption", Digest([node.S3Encryption ?? ""]));
    }

    private static string? AccountOf(NodeOptions node, IWalFileSystem files, IEnumerable<BucketOpener> openers)
    {
        using var store = new NodeStore(node, files, openers);
        return store.Account;
    }

    private static IEnumerable<string> LinesOf(HttpServiceOptions service) =>
        service
            .Actions.DefaultIfEmpty()
            .Select(action => $"{service.Name} {service.Url} {service.QuotedKeys} {action.Key} {action.Value}");

    /// <summary>
    /// Every reader sees the nodes, and must not learn the addresses of services or stores. Their order does not count.
    /// </summary>
    private static string Digest(IEnumerable<string> lines) =>
        string.Join('\n', lines.Order(StringComparer.Ordinal)) is { Length: > 0 } text
            ? $"#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, DigestBytes)}"
            : "none";

    [LoggerMessage(
        1210,
        LogLevel.Warning,
        "{Difference} (see docs/operations/settings.md#settings-that-must-be-the-same)"
    )]
    private static partial void Differs(ILogger logger, string difference);

    [LoggerMessage(1211, LogLevel.Information, "the settings of the live nodes agree again")]
    private static partial void Agree(ILogger logger);
}
