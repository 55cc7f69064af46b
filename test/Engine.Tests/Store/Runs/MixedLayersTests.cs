using System.Buffers;
using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>
/// Writes and logged files in random order with collections, merges that keep files, full disks and crashes. After each
/// step, scans must show what a list of all versions does.
/// </summary>
public sealed class MixedLayersTests
{
    private const int Keys = 400;

    private static readonly RunSizes Sizes = DiskReplica.Sizes with { WholeCheckpointBytes = 2000 };

    // A record has an even timestamp and a logged file an odd one, so that no version comes with two contents.
    private readonly List<(string Key, ulong At, bool IsLive)> _versions = [];
    private DiskReplica _replica = new(new(), sizes: Sizes);
    private ulong _now = 10;
    private ulong _threshold = 2;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 4)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Scans_show_what_was_logged(int seed)
    {
        var random = new Random(seed);
        for (var step = 0; step < 80; step++)
        {
            Step(random);
            var at = (ulong)random.NextInt64((long)_threshold, (long)_now + 1);
            Assert.Equal(Expected(at), Scan(at, random.Next(1, 100), isReverse: false));
            Assert.Equal(Enumerable.Reverse(Expected(_now)), Scan(_now, random.Next(1, 100), isReverse: true));
        }
    }

    private static string[] SomeKeys(Random random) =>
        [.. Enumerable.Range(random.Next(Keys), random.Next(1, 40)).Select(number => $"k{number:0000}")];

    private void Step(Random random)
    {
        _now += 2;
        switch (random.Next(12))
        {
            case < 4:
                var (keys, isLive) = (SomeKeys(random), random.Next(2) == 0);
                _replica.Write(_now, [.. keys.Select(key => isLive ? RangeRig.Put(key, key) : RangeRig.Delete(key))]);
                _versions.AddRange(keys.Select(key => (key, _now, isLive)));
                break;
            case < 6:
                LogFile(SomeKeys(random), at: Math.Max(_threshold, _now - (ulong)random.Next(2, 12)) | 1);
                break;
            case 6:
                _threshold = Math.Max(_threshold, _now - (ulong)random.Next(2, 12));
                var record = new ThresholdRecord(new(_threshold), random.Next(2) == 0);
                _replica.Log(RangeRecordType.GcThreshold, _now, to => to.Write(record.Encode()));
                break;
            case 7:
                _replica.Replica.Flush();
                break;
            case 8:
                _replica.Merge();
                break;
            case 9:
                _replica.Maintain();
                break;
            case 10:
                var capacity = _replica.Disk.CapacityBytes;
                _replica.LeaveFree(0);
                _replica.TryCheckpoint();
                _replica.Disk.CapacityBytes = capacity;
                _replica = new(_replica.Disk.AfterProcessKill(), sizes: Sizes);
                break;
            default:
                var failing = _replica.Disk.Operations + random.Next(40);
                _replica.Disk.Faults = operation => operation.Index == failing ? DiskFault.Crash : DiskFault.None;
                if (Record.Exception(_replica.Checkpoint) is { } failure && _replica.Disk.Operations <= failing)
                    Assert.Fail(failure.ToString());
                _replica = new(_replica.Disk.AfterPowerLoss(CrashOutcome.Random(random.Next())), sizes: Sizes);
                break;
        }
    }

    private void LogFile(string[] keys, ulong at)
    {
        at += at <= _threshold ? 2UL : 0;
        var image = new ArrayBufferWriter<byte>();
        var writer = new RunFileWriter(id: 0, Sizes, bytes => image.Write(bytes));
        foreach (var key in keys.Select(DiskReplica.Bytes))
            writer.Add(key, new(at), isTombstone: false, expiresAt: default, key);
        var file = writer.Finish();
        _replica.Log(RangeRecordType.RunFile, _now, to => to.Write(RunImage.Encode(file, image.WrittenSpan)));
        _versions.AddRange(keys.Select(key => (key, at, true)));
    }

    private List<(string, ulong)> Expected(ulong at) =>
        _versions
            .Where(version => version.At <= at)
            .GroupBy(version => version.Key, (_, versions) => versions.MaxBy(version => version.At))
            .Where(newest => newest.IsLive)
            .OrderBy(newest => newest.Key, StringComparer.Ordinal)
            .Select(newest => (newest.Key, newest.At))
            .ToList();

    /// <summary>It looks at the rows only at the end, when all pooled buffers are overwritten.</summary>
    private List<(string, ulong)> Scan(ulong at, int limit, bool isReverse)
    {
        var rows = new List<MvccRow>();
        var slice = new ScanSlice([], null, new Timestamp(at), limit, 1 << 20, isReverse) { IsOfLongScan = true };
        while (_replica.Replica.Walk((versions, _) => versions.Scan(slice, new RowList(rows))).ResumeKey is { } resume)
            slice = isReverse ? slice with { End = resume } : slice with { Start = resume };
        Assert.True(rows.TrueForAll(row => row.Version.Value.Span.EndsWith(row.Key.Span)));
        return rows.ConvertAll(row => (Encoding.ASCII.GetString(row.Key.Span), row.Version.Timestamp.Value));
    }
}
