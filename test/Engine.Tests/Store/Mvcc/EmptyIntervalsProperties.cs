using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Mvcc;

/// <summary>A store that skips empty intervals answers like a plain list of its versions.</summary>
public sealed class EmptyIntervalsProperties
{
    [Fact]
    public void Skipping_changes_no_answer()
    {
        var histories = Enumerable.Range(Effort.FirstSeed, Effort.Of(100, 10_000)).Select(seed => new History(seed));

        var skipping = histories.Sum(history => history.Run());

        Assert.True(skipping > 1_000, $"only {skipping} reads have skipped keys");
    }

    [Theory]
    [InlineData(nameof(EmptyIntervalFaults.SkipAtOlderSnapshot))]
    [InlineData(nameof(EmptyIntervalFaults.IgnoreWrites))]
    [InlineData(nameof(EmptyIntervalFaults.IgnoreWritesDuringScan))]
    public void A_deliberate_error_is_noticed(string error)
    {
        using var made = DeliberateErrors.Make(typeof(EmptyIntervalFaults), error);

        Assert.Contains(Enumerable.Range(1, 40), seed => Record.Exception(() => new History(seed).Run()) is not null);
    }

    [Theory]
    [InlineData(EmptyIntervals.MaxVersionsDuringScan - 1, 2)]
    [InlineData(EmptyIntervals.MaxVersionsDuringScan, 0)]
    public void A_scan_teaches_only_while_the_writes_behind_it_are_known(int otherWrites, int intervals)
    {
        var empty = new EmptyIntervals(minKeys: 1, maxIntervals: 8);
        var watch = empty.Watch();
        empty.NoteVersion([5]);
        for (var write = 0; write < otherWrites; write++)
        {
            empty.Watch();
            empty.NoteVersion([100]);
        }

        empty.Learn([new(new([1], [9]), Count: 8)], new(10), watch);

        Assert.Equal(intervals, empty.Count);
    }

    [Fact]
    public void A_scan_from_before_a_repair_teaches_nothing()
    {
        var empty = new EmptyIntervals(minKeys: 1, maxIntervals: 8);
        var watch = empty.Watch();

        empty.Clear();
        empty.Learn([new(new([1], [9]), Count: 8)], new(10), watch);

        Assert.Equal(0, empty.Count);
    }

    private sealed class History
    {
        /// <summary>Some keys follow each other directly, as the bounds of intervals do.</summary>
        private static readonly byte[][] Keys =
        [
            [],
            .. Enumerable
                .Range(0, 8)
                .SelectMany(first =>
                    (byte[][])
                        [
                            [(byte)first],
                            [(byte)first, 0],
                            [(byte)first, 1],
                        ]
                ),
        ];

        private readonly Random _random;
        private readonly int _maxIntervals;
        private readonly MvccStore _store;
        private readonly List<(int Key, MvccVersion Version)> _versions = [];
        private readonly List<Action> _unfinishedScans = [];
        private readonly int _seed;
        private ulong _now = 10;
        private int _skipping;

        public History(int seed)
        {
            (_seed, _random) = (seed, new(seed));
            _maxIntervals = _random.Next(1, 8);
            _store = new() { EmptyIntervals = new(minKeys: _random.Next(1, 4), _maxIntervals) };
        }

        /// <returns>How many reads could skip keys.</returns>
        public int Run()
        {
            for (var step = 0; step < 300; step++)
            {
                Action next = _random.Next(20) switch
                {
                    < 7 => Write,
                    < 14 => Scan,
                    < 17 => ReadChanges,
                    < 18 => BeginScanOutsideLock,
                    _ => EndScanOutsideLock,
                };
                next();
                Assert.InRange(_store.EmptyIntervals.Count, 0, 2 * _maxIntervals);
            }

            return _skipping;
        }

        private static int IndexOf(ReadOnlyMemory<byte> key) =>
            Array.FindIndex(Keys, each => key.Span.SequenceEqual(each));

        private static bool Has(KeySpan keys, int key) => !keys.StartsAfter(Keys[key]) && keys.EndsAfter(Keys[key]);

        /// <summary>Most are near the present. The others are old snapshots, late commits and imports.</summary>
        private Timestamp AnyTime() => new(_random.Next(4) == 0 ? (ulong)_random.NextInt64(1, (long)_now) : _now);

        private KeySpan AnyKeys() =>
            new(
                _random.Next(2) == 0 ? [] : Keys[_random.Next(Keys.Length)],
                _random.Next(2) == 0 ? null : Keys[_random.Next(Keys.Length)]
            );

        private void Write()
        {
            _now += (ulong)_random.Next(3);
            var (key, kind) = (_random.Next(Keys.Length), _random.Next(6));
            var expiry = kind == 0 ? new Timestamp(_now + (ulong)_random.Next(20)) : default;
            var version = new MvccVersion(AnyTime(), IsTombstone: kind > 1, expiry, default);
            if (_store.Apply(Keys[key], version.Timestamp, version.IsTombstone, expiry, []))
                _versions.Add((key, version));
        }

        private void Scan()
        {
            var (keys, at, isReverse) = (AnyKeys(), AnyTime(), _random.Next(2) == 0);
            var expected = _versions
                .Where(each => Has(keys, each.Key) && each.Version.Timestamp <= at)
                .GroupBy(each => each.Key, (_, all) => all.MaxBy(each => each.Version.Timestamp))
                .Where(each => each.Version.IsLiveAt(at))
                .OrderBy(each => isReverse ? -each.Key : each.Key);
            CountSkipping(keys, at);

            var rows = new List<MvccRow>();
            var slice = new ScanSlice(keys.Start, keys.End, at, _random.Next(1, 5), _random.Next(1, 9), isReverse);
            for (var slices = 0; ; slices++)
            {
                var result = new TableWalks(_store).Scan(slice, new RowList(rows));
                Assert.True(result.Rows <= slice.Limit && slices <= 2 * Keys.Length, $"seed {_seed}");
                if (result.ResumeKey is not { } resume)
                    break;
                slice = isReverse ? slice with { End = resume } : slice with { Start = resume };
            }

            AssertSame(expected, rows);
        }

        private void ReadChanges()
        {
            var (keys, after, limit) = (AnyKeys(), new Timestamp(AnyTime().Value - 1), _random.Next(1, 9));
            var expected = _versions
                .Where(each => Has(keys, each.Key) && each.Version.Timestamp > after)
                .OrderBy(each => each.Key)
                .ThenByDescending(each => each.Version.Timestamp)
                .Take(limit);
            CountSkipping(keys, after);

            var walks = new TableWalks(_store);
            AssertSame(expected, walks.Between(keys.Start, keys.End, after, Timestamp.Max, limit, withOrigins: false));
        }

        /// <summary>As a view of runs does: it reads through a cursor, and teaches after further writes.</summary>
        private void BeginScanOutsideLock()
        {
            var (empty, keys, at, isReverse) = (_store.EmptyIntervals, AnyKeys(), AnyTime(), _random.Next(2) == 0);
            var (watch, finder) = (empty.Watch(), new DeadKeyFinder(empty.MinKeys, isReverse));
            var slice = new ScanSlice(keys.Start, keys.End, at, _random.Next(1, 5), 100, isReverse) { Finder = finder };
            SkippingScans.Scan(slice, empty.Subtract(keys, at), finder, part =>
                VersionScans.Scan(new([new TableCursor(_store, gate: null)]), part, sink: null, default, out _)
            );
            if (finder.Found is { } found)
                _unfinishedScans.Add(() => empty.Learn(found, at, watch));
        }

        private void EndScanOutsideLock()
        {
            if (_unfinishedScans is [])
                return;
            var index = _random.Next(_unfinishedScans.Count);
            _unfinishedScans[index]();
            _unfinishedScans.RemoveAt(index);
        }

        private void CountSkipping(KeySpan keys, Timestamp at) =>
            _skipping += _store.EmptyIntervals.Subtract(keys, at) is [var only] && only == keys ? 0 : 1;

        private void AssertSame(IEnumerable<(int Key, MvccVersion Version)> expected, List<MvccRow> rows) =>
            Assert.Equal(
                expected.Select(each => (_seed, each.Key, each.Version.Timestamp)),
                rows.Select(row => (_seed, IndexOf(row.Key), row.Version.Timestamp))
            );
    }
}
