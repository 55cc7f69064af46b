using System.Buffers;
using System.Text;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Values;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>
/// A replica with tiny runs on a simulated disk. The test writes its log, and all of that is committed.
/// </summary>
internal sealed class DiskReplica
{
    public static readonly RunSizes Sizes = new()
    {
        BlockBytes = 96,
        SectionBytes = 300,
        FileBytes = 900,
    };

    private static readonly Epoch Epoch = Epoch.Zero.Next;
    private static readonly Candidate Leader = new("node2", Guid.Empty);

    private readonly Queue<Action> _fetches = new();

    public DiskReplica(
        FaultyFileSystem disk,
        string directory = "/range",
        long budget = long.MaxValue,
        bool isUnfilled = false,
        RunSizes? sizes = null,
        bool replays = true,
        IWalFileSystem? through = null,
        RangeCapacity? capacity = null
    )
    {
        BufferPool.OverwritesReturned = true;
        var (time, memory) = (new FakeTimeProvider(), new MemoryGuard("node1", budget));
        (Disk, Storage) = (disk, new(memory, _fetches.Enqueue) { Sizes = sizes ?? Sizes });
        Storage.Cache.FixedCapacity = 4096;
        Storage.Relieve();
        var options = ReplicaTrio.OptionsOf("node1") with
        {
            Directory = directory,
            Memory = memory,
            Runs = Storage,
            IsUnfilled = isUnfilled,
            CheckpointBlockBytes = 500,
            Capacity = capacity ?? RangeCapacity.Default,
        };
        Replica = RangeReplica.Open(
            options,
            through ?? disk,
            new HybridLogicalClock(time, HybridLogicalClock.DefaultMaxOffset)
        );
        Acceptor = new(Replica, ReplicationOptions.Default, time, new LeaseMemory(time, time.GetTimestamp()));
        if (Replica.Promise.PromisedEpoch < Epoch)
            Replica.WritePromise(Replica.Promise with { PromisedEpoch = Epoch });
        if (replays)
            Acceptor.CommitAndApply(Replica.Log.LastLsn);
    }

    public FaultyFileSystem Disk { get; }

    public RunStorage Storage { get; }

    public RangeReplica Replica { get; }

    public ReplicaAcceptor Acceptor { get; }

    public IRunOwner Owner => Replica;

    public string Directory => Replica.Options.Directory;

    public string[] RunPaths =>
        [
            .. Disk.ListFiles(Directory)
                .Where(name => name.EndsWith(".run", StringComparison.Ordinal))
                .Select(name => Path.Combine(Directory, name)),
        ];

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Appends and applies a record.</summary>
    public WalRecord Log(byte type, ulong at, Action<ArrayBufferWriter<byte>> encode)
    {
        var record = Append(type, at, encode);
        Acceptor.CommitAndApply(record.Lsn);
        return record;
    }

    /// <summary>Appends a record that is not applied yet.</summary>
    public WalRecord Append(byte type, ulong at, Action<ArrayBufferWriter<byte>> encode)
    {
        var payload = new ArrayBufferWriter<byte>();
        encode(payload);
        var record = new WalRecord(type, 0, Epoch, Replica.Log.LastLsn.Next, new(at), payload.WrittenMemory);
        using var batch = new WalBatch();
        batch.Add(type, 0, Epoch, record.Lsn, record.Timestamp, payload.WrittenSpan);
        Replica.Log.Append(batch);
        return record;
    }

    public WalRecord Write(ulong at, params KeyWrite[] writes) =>
        Log(RangeRecordType.Write, at, to => RangeWriteCodec.Encode(writes, new(at), to));

    public WalRecord Collect(ulong threshold, bool erases = false) =>
        Log(RangeRecordType.GcThreshold, threshold + 1, to =>
            to.Write(new ThresholdRecord(new(threshold), erases).Encode())
        );

    public WalRecord Split(ulong at, byte[] key) =>
        Log(RangeRecordType.Split, at, to => SplitCodec.Encode(new(2, key, new(8), ReplicaTrio.Configuration), to));

    public void Checkpoint() => Replica.Checkpoint(CancellationToken.None);

    public bool Merge() => Storage.Merge(() => null, CancellationToken.None);

    /// <summary>Does what a node's loops do, until nothing is due or fits.</summary>
    public void Maintain()
    {
        for (var idleRounds = 0; idleRounds < 3; )
        {
            while (!Replica.CollectGarbageSlice(1000)) { }
            Storage.Relieve();
            idleRounds = Merge() ? 0 : idleRounds + 1;
            if (Replica.ShouldCheckpoint())
                TryCheckpoint();
        }
    }

    /// <returns>False if the disk lacks the room.</returns>
    public bool TryCheckpoint()
    {
        try
        {
            Checkpoint();
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>Makes the disk so small that only some bytes are free above the log's own reserve.</summary>
    public void LeaveFree(long bytes) => Disk.CapacityBytes = Disk.UsedBytes + Replica.Log.ReservedFreeBytes + bytes;

    /// <summary>Fills the new replica of the unfinished split, on the same disk.</summary>
    public DiskReplica Fill(string directory)
    {
        var right = new DiskReplica(Disk, directory, isUnfilled: true, capacity: Replica.Options.Capacity);
        Assert.True(right.Acceptor.TryFill(Replica, Replica.UnfinishedSplit!, CancellationToken.None));
        return right;
    }

    /// <summary>Sends the newest checkpoint, until the other replica has all or refuses.</summary>
    public void SendTo(DiskReplica other, bool isRepair = false)
    {
        using var source = SnapshotSource.Open(Replica.Log, Replica.RunFiles)!;
        for (var index = 0; index < source.Count; )
        {
            var block = Await(() => source.ReadAsync(index).AsTask());
            var answer = other.Acceptor.ReceiveSnapshot(
                new()
                {
                    Replica = other.Acceptor.Id,
                    Epoch = Epoch,
                    Sender = Leader,
                    Lsn = source.Checkpoint.Lsn,
                    LsnEpoch = Epoch,
                    Timestamp = source.Checkpoint.Timestamp,
                    Index = index,
                    Count = source.Count,
                    Crc = Crc32C.Compute(block),
                    Block = block,
                    IsRepair = isRepair,
                }
            );
            index = answer.Outcome == AppendOutcome.Accepted ? answer.NextIndex : source.Count;
        }
    }

    /// <summary>Reads under the gate, and fetches as a request does.</summary>
    public T Decide<T>(Func<VersionStore, T> read, Action? afterFetch = null)
    {
        for (var fetched = new FetchedAnswers(); ; afterFetch?.Invoke())
        {
            try
            {
                lock (Replica.Gate)
                {
                    using (Replica.Store.Using(fetched))
                        return read(Replica.Store);
                }
            }
            catch (FetchNeededException needed)
            {
                if (Await(() => Replica.FetchAsync(fetched, needed.Queries)) is { } failure)
                    throw new GrainDbException(failure);
            }
        }
    }

    /// <summary>All visible versions as text.</summary>
    public List<string> Content() =>
        [
            .. VersionPages
                .Read(Replica, ReplicaTrio.Descriptor, Timestamp.Zero, Timestamp.Max)
                .SelectMany(page => page.Rows)
                .Select(StoreQuestions.Show),
        ];

    /// <summary>Does the reads that some work asks of this replica and of others.</summary>
    public T Await<T>(Func<Task<T>> begin, params DiskReplica[] others)
    {
        var task = begin();
        while (others.Prepend(this).FirstOrDefault(each => each._fetches.Count > 0) is { } asked)
            asked._fetches.Dequeue()();
        return task.GetAwaiter().GetResult();
    }
}
