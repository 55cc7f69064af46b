using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>Asks a replica every kind of read, with arguments from a seed, and returns the answers as text.</summary>
internal sealed class StoreQuestions
{
    public const int Keys = 40;

    private readonly Random _random;
    private readonly DiskReplica _replica;
    private readonly byte[] _start;
    private readonly byte[]? _end;
    private readonly Timestamp _after;
    private readonly Timestamp _at;
    private readonly int _limit;

    public StoreQuestions(DiskReplica replica, int seed, ulong now)
    {
        (_replica, _random) = (replica, new(seed));
        (_start, _end) = (_random.Next(2) == 0 ? [] : AnyKey(), _random.Next(2) == 0 ? null : AnyKey());
        _after = new((ulong)_random.NextInt64((long)replica.Replica.Store.GcThreshold.Value, (long)now + 1));
        _at = new((ulong)_random.NextInt64((long)_after.Value, (long)now + 1));
        _limit = 1 + _random.Next(8);
    }

    public static string KeyOf(Random random) => $"k{(random.Next(4) == 0 ? 7 : random.Next(Keys))}";

    public static string Show(MvccRow row) =>
        $"{Encoding.UTF8.GetString(row.Key.Span)}@{row.Version.Timestamp.Value} {row.Version.IsTombstone} "
        + $"{row.Version.ExpiresAt.Value} {Convert.ToHexString(row.Version.Value.Span)}";

    public IEnumerable<string> Answers() =>
        [
            .. Enumerable.Range(0, 4).SelectMany(_ => OfKey(AnyKey())),
            "scans",
            .. Scan(isReverse: false),
            .. Scan(isReverse: true),
            .. _replica.Decide(store => Pages(new(_start, _end, _at, _limit, 1000), store.Scan)),
            "between",
            .. _replica
                .Decide(store => store.Between(_start, _end, _after, _at, _limit, withOrigins: true))
                .Select(row => Show(row with { Version = HeadOf(row.Version) })),
            "exports",
            .. Export(changesOnly: false),
            .. Export(changesOnly: true),
            "changes",
            .. Changes(),
            "expiries",
            .. Expiries(),
        ];

    private static List<string> Pages(ScanSlice slice, Func<ScanSlice, List<MvccRow>, MvccScanResult> scan)
    {
        var rows = new List<MvccRow>();
        while (scan(slice, rows).ResumeKey is { } resume)
            slice = slice.IsReverse ? slice with { End = resume } : slice with { Start = resume };
        return rows.ConvertAll(Show);
    }

    private static string ShowChange(MvccChange change) =>
        $"{Show(new(change.Key, change.Version))} after {change.Previous.Value}";

    private static MvccVersion HeadOf(MvccVersion version) =>
        version with
        {
            Value = StoredValue.HeadOf(version.Value),
        };

    private byte[] AnyKey() => DiskReplica.Bytes(KeyOf(_random));

    private IEnumerable<string> OfKey(byte[] key)
    {
        List<MvccVersion> versions = _replica.Decide<List<MvccVersion>>(store =>
            [
                store.Get(key, _at) ?? default,
                (store.FindNewest(key) ?? default) with
                {
                    Value = default,
                },
                .. store.ChangesOf(key, _after, _at, _limit).Select(HeadOf),
            ]
        );
        _replica.Replica.Walk(
            (all, _) =>
            {
                all.History(key, _at.Next, 4 * _limit, versions, changesOnly: _random.Next(2) == 0);
                return versions;
            }
        );
        return versions
            .Select(version => Show(new(key, version)))
            .Append($"{_replica.Decide(store => store.HasChanged(key, _after, _at))}");
    }

    private List<string> Scan(bool isReverse) =>
        Pages(new(_start, _end, _at, _limit, 200, isReverse, IsKeysOnly: _random.Next(2) == 0), (slice, rows) =>
            _replica.Replica.Walk((all, _) => all.Scan(slice, new RowList(rows)))
        );

    private List<string> Export(bool changesOnly)
    {
        var rows = new List<MvccRow>();
        for (ChangeCursor? next = ChangeCursor.AtStart(_start); next is var (key, at); )
            next = _replica.Replica.Walk(
                (all, _) => all.Export(new(key, at, _after, _at, changesOnly, 1), _end, 300, rows)
            );
        return rows.ConvertAll(Show);
    }

    private List<string> Changes() =>
        _replica.Replica.Walk(
            (all, _) =>
            {
                var selection = NewSelection();
                Assert.Null(all.Changes(ChangeCursor.AtStart(_start), _end, selection));
                if (all is StoreView view)
                {
                    var heads = selection.ToList();
                    selection.Clear();
                    view.Select(heads, selection);
                }

                var changes = selection.ToList();
                (all as StoreView)?.FindPrevious(changes);
                return changes.ConvertAll(ShowChange);
            }
        );

    private List<string> Expiries()
    {
        var table = _replica.Replica.Store.Table;
        if (table.Expiries?.Serves(MvccStore.StartOf(NewSelection())) != true)
        {
            table.ForgetRecent();
            table.RememberExpiries(NewSelection(), int.MaxValue);
            Assert.False(_replica.Replica.Walk((all, _) => all.FillExpiries()));
        }

        return _replica.Decide(store =>
        {
            var selection = NewSelection();
            Assert.True(store.TryRecentExpiries(_start, _end, selection));
            return selection.ToList().ConvertAll(ShowChange);
        });
    }

    private ChangeSelection NewSelection() =>
        new(_after, _at, 1000, long.MaxValue, filter: null) { WithExpiries = true };
}
