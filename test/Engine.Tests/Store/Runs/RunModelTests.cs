using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>
/// A replica that flushes, merges, splits, is copied and loses power answers like one that has every version in memory
/// and never collects. <c>MvccModelTests</c> holds that one to the definition.
/// </summary>
public sealed class RunModelTests
{
    [Fact]
    public void Runs_give_the_answers_of_memory()
    {
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, Effort.Of(8, 600)))
            new History(seed).Run();
    }

    [Theory, OnlyInCi]
    [InlineData(nameof(RunFaults.EarlyTombstoneDrop))]
    [InlineData(nameof(RunFaults.NewestThreshold))]
    [InlineData(nameof(RunFaults.MissingIsAbsent))]
    [InlineData(nameof(RunFaults.StaleFetch))]
    [InlineData(nameof(RunFaults.UnsyncedRun))]
    public void A_deliberate_error_is_noticed(string error)
    {
        using var made = DeliberateErrors.Make(typeof(RunFaults), error);

        Assert.Contains(Enumerable.Range(1, 40), seed => Record.Exception(new History(seed).Run) is not null);
    }

    private sealed class History(int seed)
    {
        /// <summary>The model has too few keys to skip any.</summary>
        private static readonly RangeCapacity Skipping = new() { MinDeadKeys = 1, EmptyIntervals = 8 };

        private readonly Random _random = new(seed);
        private readonly List<RunMerge> _merges = [];
        private readonly HashSet<ulong> _used = [];
        private DiskReplica _actual = new(new(), capacity: Skipping);
        private DiskReplica _model = new(new());
        private (byte[] Start, byte[]? End) _bounds = ([], null);
        private ulong _now = 100;

        /// <summary>
        /// Whether a version has come after a newer one of its key. Only imports do that, and a replica amends no
        /// checkpoint whose replay has one (<c>GarbageTests</c>).
        /// </summary>
        private bool _hasImported;

        private ulong Threshold => _model.Replica.Store.GcThreshold.Value;

        public void Run()
        {
            for (var step = 0; step < 300; step++)
            {
                Action next = _random.Next(200) switch
                {
                    < 110 => () => Write(AnyWrites()),
                    < 125 => _actual.Replica.Flush,
                    < 130 => _actual.Owner.Freeze,
                    < 138 => BeginMerge,
                    < 146 => EndMerge,
                    < 150 => () => _actual.Merge(),
                    < 158 => Collect,
                    < 161 => () => _actual.Replica.CollectGarbageSlice(1),
                    < 168 => _actual.Checkpoint,
                    < 172 => () => Restart(_actual),
                    < 174 => Copy,
                    < 175 => Split,
                    < 180 => OvertakeFetch,
                    < 184 => MaintainFullDisk,
                    _ => () => Compare(_model, _actual),
                };
                next();
            }

            Assert.Equal(_model.Content(), _actual.Content());
        }

        private void Compare(DiskReplica model, DiskReplica actual)
        {
            var questions = _random.Next();
            Assert.Equal(AnswersOf(model), AnswersOf(actual));

            string[] AnswersOf(DiskReplica replica) =>
                [.. new StoreQuestions(replica, questions, _now).Answers().Select(line => $"seed {seed}: {line}")];
        }

        private KeyWrite[] AnyWrites() =>
            [
                .. Enumerable
                    .Range(0, 1 + _random.Next(4))
                    .Select(_ => StoreQuestions.KeyOf(_random))
                    .Distinct()
                    .Where(IsInside)
                    .Select(key =>
                        _random.Next(4) == 0
                            ? RangeRig.Delete(key)
                            : RangeRig.Put(
                                key,
                                _random.GetHexString(_random.Next(30)).PadRight(_random.Next(8) == 0 ? 200 : 0)
                            ) with
                            {
                                ExpiresAt = _random.Next(4) == 0 ? new(_now + 20 + (ulong)_random.Next(300)) : default,
                            }
                    ),
            ];

        private bool IsInside(string key) =>
            MvccStore.IsWithin(DiskReplica.Bytes(key), _bounds.Start, _bounds.End, _bounds.End is not null);

        /// <summary>Some come late, as those of imports and of transactions do.</summary>
        private void Write(KeyWrite[] writes)
        {
            _now += 10;
            var at = _random.Next(6) == 0 ? (ulong)_random.NextInt64((long)Threshold + 1, (long)_now) : _now;
            if (writes is [] || !_used.Add(at))
                return;
            _hasImported |= Array.Exists(writes, write =>
                _model.Decide(store => store.FindNewest(write.Key)?.Timestamp.Value > at)
            );
            Both(replica => replica.Write(at, writes));
        }

        private void Both(Action<DiskReplica> change)
        {
            change(_model);
            change(_actual);
        }

        private void Collect()
        {
            var threshold = (ulong)_random.NextInt64((long)Threshold, (long)_now + 1);
            Both(replica => replica.Collect(threshold, erases: threshold % 4 == 0));
        }

        /// <summary>Few flushes and rewrites fit, so checkpoints get runs that are ahead of them.</summary>
        private void MaintainFullDisk()
        {
            if (_hasImported)
                _actual.Checkpoint();
            _hasImported = false;
            _actual.LeaveFree(_random.Next(600));
            _actual.Merge();
            _actual.TryCheckpoint();
            _actual.Disk.CapacityBytes = long.MaxValue;
            if (_random.Next(2) == 0)
                Restart(_actual);
        }

        private void BeginMerge()
        {
            if (_actual.Owner.BeginMerge(looksForGarbage: true) is { } merge)
                _merges.Add(merge);
        }

        private void EndMerge()
        {
            if (_merges is [])
                return;
            using var merge = _merges[_random.Next(_merges.Count)];
            _merges.Remove(merge);
            merge.Run(progress: null);
        }

        private long AnyBudget() => _random.Next(2) == 0 ? 1000 : long.MaxValue;

        private void Restart(DiskReplica replica)
        {
            _merges.Clear();
            _actual = new(
                replica.Disk.AfterPowerLoss(CrashOutcome.Random(_random.Next())),
                replica.Directory,
                AnyBudget(),
                capacity: Skipping
            );
        }

        private void Copy()
        {
            Collect();
            _actual.Checkpoint();
            var copy = new DiskReplica(new(), budget: AnyBudget());
            _actual.SendTo(copy);
            Compare(_model, copy);
            Restart(copy);
        }

        /// <summary>The old range goes on collecting before the new one is filled.</summary>
        private void Split()
        {
            var key = StoreQuestions.KeyOf(_random);
            if (!IsInside(key))
                return;
            Both(replica => replica.Split(_now, DiskReplica.Bytes(key)));
            Collect();
            _actual.Replica.Flush();
            _actual.Merge();
            var directory = $"/right{_model.Replica.AppliedLsn}";
            var (model, actual) = (_model.Fill(directory), _actual.Fill(directory));
            Both(replica => Assert.True(replica.Replica.TryFinish(replica.Replica.UnfinishedSplit!)));
            _actual.Checkpoint();
            Assert.Equal(model.Content(), actual.Content());
            Assert.Equal(_model.Content(), _actual.Content());
            if (_random.Next(2) == 0)
            {
                _bounds.End = DiskReplica.Bytes(key);
                return;
            }

            (_bounds.Start, _model) = (DiskReplica.Bytes(key), model);
            Restart(actual);
        }

        /// <summary>A key is written and flushed between a request's fetch and its next attempt.</summary>
        private void OvertakeFetch()
        {
            if (AnyWrites() is not [var write, ..])
                return;
            var isFirst = true;
            var found = _actual.Decide(Newest, afterFetch: () =>
            {
                if (!isFirst)
                    return;
                isFirst = false;
                Write([write]);
                _actual.Replica.Flush();
            });
            Assert.Equal(_model.Decide(Newest), found);

            Timestamp? Newest(VersionStore store) => store.FindNewest(write.Key)?.Timestamp;
        }
    }
}
