using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Engine.Tests.Wal;

/// <summary>Three logs that share a small journal, and what each of them may hold after a crash.</summary>
internal sealed class JournalRig : IDisposable
{
    public const string Node = "/data";
    public const string JournalPath = $"{Node}/{Journal.FileName}";

    private static readonly JournalSizes Sizes = new()
    {
        LapBytes = 4096,
        BatchBytes = 512,
        TailBytes = 1024,
    };

    private readonly Queue<Action> _scheduled = new();
    private readonly WriteAheadLog[] _logs;

    // Each log has all of the first list, and may have a beginning of the second after that.
    private readonly (List<Entry> Certain, List<Entry> Doubtful)[] _expected = [([], []), ([], []), ([], [])];

    /// <param name="isAdmitted">False for a directory that the last release may still get back.</param>
    public JournalRig(bool isAdmitted = true)
    {
        Storage = Start(Disk, () => Absence, isAdmitted);
        Storage.CreateReplicas(
            new(
                Storage.Identity.Incarnation,
                [.. All.Select(log => new PlannedReplica(RangeOf(log), IdOf(log), RangeConfiguration.Unknown))]
            )
        );
        Storage.CreateJournal();
        Turns = new(Storage.Journal, _scheduled.Enqueue);
        Turns.Journal.Start(salt: 1);
        _logs = [.. All.Select(log => Open(Storage, log, Turns))];
        foreach (var log in All)
            PromiseOf(Disk, log).Write(ReplicaFiles.NoPromise with { PromisedEpoch = new(9) });

        Write(All);
    }

    public static int[] All => [0, 1, 2];

    public FaultyFileSystem Disk { get; } = new();

    public WriteTurns Turns { get; }

    public WriteAheadLog this[int log] => _logs[log];

    public NodeStorage Storage { get; }

    public Absence? Absence { get; set; }

    /// <summary>Opens the data directory as a new process does, and so replays the journal.</summary>
    public static NodeStorage Start(FaultyFileSystem disk, Func<Absence?>? absence = null, bool admits = false)
    {
        var settings = new MachineSettings("other", "local", new());
        var volume = new RemovableVolume(disk, absence ?? (() => null));
        var storage = new NodeStorage(
            settings,
            settings,
            Sizes,
            volume,
            Guid.NewGuid,
            NullLogger<NodeStorage>.Instance
        );
        storage.Open();
        if (admits)
            storage.Admit();
        return storage;
    }

    public static bool Votes(NodeStorage storage, int log)
    {
        Open(storage, log).Dispose();
        return PromiseOf(storage.Files, log).Read()!.ReplicaState == (byte)ReplicaState.Member;
    }

    public static RangeId RangeOf(int log) => new(log + 1);

    public static WriteAheadLog Open(NodeStorage storage, int log, WriteTurns? turns = null) =>
        storage.OpenReplica(
            RangeOf(log),
            isEventual: false,
            entry =>
                WriteAheadLog.OpenInTurns(
                    TestLog.Small with
                    {
                        Ends = storage.LogEnds,
                    },
                    storage.Files,
                    storage.DirectoryOf(RangeOf(log)),
                    RangeOf(log),
                    entry.Id,
                    turns
                ),
            opened => opened.Recovery
        );

    /// <summary>One turn with a batch for each of these logs.</summary>
    public void Write(int[] logs, int records = 1, ulong epoch = 1)
    {
        foreach (var log in logs.Where(log => _logs[log].Status != WalStatus.Broken))
        {
            var (certain, doubtful) = _expected[log];
            doubtful.AddRange(
                TestLog.Entries((ulong)certain.Count + 1, records, Math.Max(epoch, _logs[log].LastEpoch.Value))
            );
            Turns.Join(new Writer(_logs[log], TestLog.Batch(doubtful), () =>
                {
                    certain.AddRange(doubtful);
                    doubtful.Clear();
                }));
        }

        while (_scheduled.TryDequeue(out var work))
            work();
    }

    /// <summary>What the node's upkeep does in each round.</summary>
    public void SyncSlots()
    {
        Turns.Journal.SyncEnd();
        Storage.LogEnds.Sync();
    }

    public void TruncateLast(int log)
    {
        var (certain, doubtful) = _expected[log];
        doubtful.Insert(0, certain[^1]);
        certain.RemoveAt(certain.Count - 1);
        _logs[log].TruncateSuffix(new(doubtful[0].Lsn));
        doubtful.Clear();
    }

    public void Reopen(int log)
    {
        _logs[log].Dispose();
        _logs[log] = Open(Storage, log, Turns);
        _expected[log] = (AssertWhole(log, _logs[log]), []);
    }

    /// <summary>Starts on a disk as a node does, and checks every log.</summary>
    public void AssertWhole(FaultyFileSystem disk)
    {
        var storage = Start(disk);
        foreach (var index in All)
        {
            using (var log = Open(storage, index))
                AssertWhole(index, log);
            Assert.True(Votes(storage, index));
        }
    }

    /// <summary>Starts on a damaged disk. Each log is whole, or its replica has no vote.</summary>
    /// <returns>The number of replicas without a vote.</returns>
    public int AssertWholeOrWithoutVote(FaultyFileSystem disk)
    {
        var (storage, without) = (Start(disk), 0);
        foreach (var index in All)
        {
            try
            {
                using var log = Open(storage, index);
                if (PromiseOf(disk, index).Read()!.ReplicaState == (byte)ReplicaState.Member)
                    AssertWhole(index, log);
                else
                    without++;
            }
            catch (WalCorruptionException)
            {
                without++; // it does not open, until its files are put aside and its vote is gone
            }
        }

        return without;
    }

    public List<Entry> AssertWhole(int index, WriteAheadLog log)
    {
        var (found, (certain, doubtful)) = (log.ReadAll(), _expected[index]);
        Assert.Equal(certain.Concat(doubtful.Take(found.Count - certain.Count)), found);
        return found;
    }

    public void Dispose() => Turns.Journal.Dispose();

    private static Guid IdOf(int log) => new(log + 1, 0, 0, new byte[8]);

    private static HardStateFile PromiseOf(IWalFileSystem disk, int log) =>
        HardStateFile.Open(disk, $"{Node}/ranges/{RangeOf(log)}", RangeOf(log), IdOf(log));

    private sealed class Writer(WriteAheadLog log, WalBatch batch, Action acknowledge) : ITurnTaker
    {
        public bool TryStage(JournalFrame frame) => log.TryStage(batch.Bytes, frame);

        public bool Settle(JournalFrame frame) => log.Settle(frame);

        public void Finish() => acknowledge();

        public void WriteAlone()
        {
            if (Record.Exception(() => log.Append(batch)) is { } failure)
                Assert.True(failure is WalBrokenException or DiskFullException, $"{failure}");
            else
                acknowledge();
        }
    }
}
