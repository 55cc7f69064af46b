using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>One eventual replica on a simulated disk, in one thread: flushes run when the test says so.</summary>
internal sealed class ReplicaRig
{
    private readonly Queue<Action> _flushes = new();
    private Lsn _mark;

    public ReplicaRig(
        FaultyFileSystem disk,
        ConflictPolicy policy,
        ReplicaStanding beginning,
        IdempotencyBounds? idempotency = null,
        WalOptions? wal = null,
        bool hasRuns = false,
        Journal? journal = null,
        Guid? newActor = null
    )
    {
        Disk = disk;
        Runs = hasRuns ? new(new MemoryGuard("node1", long.MaxValue), _flushes.Enqueue) : null;
        Runs?.Cache.FixedCapacity = 0;
        if (!disk.DirectoryExists("/eventual"))
        {
            disk.CreateDirectory("/eventual");
            disk.SyncDirectory("/");
        }

        Replica = EventualReplica.Open(
            new(new RangeId(7), Id, "/eventual", policy, beginning, wal ?? Small, new GroupCommitOptions(1 << 20, 64))
            {
                Idempotency = idempotency ?? IdempotencyBounds.Default,
                Runs = Runs,
                Turns = journal is null ? null : new(journal, _flushes.Enqueue),
                HasForgotten = newActor is not null,
                LaterActors = newActor is { } actor ? [actor] : [],
            },
            disk,
            new HybridLogicalClock(Time, HybridLogicalClock.DefaultMaxOffset),
            _flushes.Enqueue
        );
    }

    public static Guid Id { get; } = new(1, 0, 0, new byte[8]);

    public static WalOptions Small { get; } =
        new()
        {
            FirstSegmentBytes = 4096,
            MaxSegmentBytes = 8192,
            MinCheckpointBytes = 4096,
            ReservedFreeBytes = 0,
        };

    public FaultyFileSystem Disk { get; }

    public RunStorage? Runs { get; }

    public FakeTimeProvider Time { get; } = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

    public EventualReplica Replica { get; }

    public static ReplicaRig New(ConflictPolicy policy = ConflictPolicy.Siblings) =>
        new(new FaultyFileSystem(), policy, ReplicaStanding.First);

    /// <summary>With the reserve of a server, and runs without a cache. Large segments are slow to simulate.</summary>
    public static ReplicaRig OnRuns() =>
        new(
            new FaultyFileSystem(),
            ConflictPolicy.Siblings,
            ReplicaStanding.First,
            wal: WalOptions.Default with
            {
                MaxSegmentBytes = 256 << 10,
            },
            hasRuns: true
        );

    /// <summary>A put of random bytes, which expire after a second unless they are lasting.</summary>
    public static EventualWrite Random(string key, int bytes, bool isLasting = false) =>
        Put(key, "") with
        {
            Value = System.Security.Cryptography.RandomNumberGenerator.GetBytes(bytes),
            TimeToLive = isLasting ? null : TimeSpan.FromSeconds(1),
        };

    public static EventualWrite Put(string key, string value, ReadOnlyMemory<byte> context = default) =>
        new()
        {
            Key = Encoding.UTF8.GetBytes(key),
            Kind = EventualWriteKind.Put,
            Value = Encoding.UTF8.GetBytes(value),
            Context = context,
        };

    public static EventualWrite Delete(string key) =>
        new() { Key = Encoding.UTF8.GetBytes(key), Kind = EventualWriteKind.Delete };

    public void Flush()
    {
        while (_flushes.TryDequeue(out var flush))
            flush();
    }

    /// <summary>Runs the waiting work, and returns the most bytes that one piece of it has allocated.</summary>
    public long FlushMeasured()
    {
        var most = 0L;
        while (_flushes.TryDequeue(out var flush))
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            flush();
            most = Math.Max(most, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return most;
    }

    public void MoveToRuns()
    {
        ((IRunOwner)Replica).Freeze();
        ((IRunOwner)Replica).FlushFrozen();
    }

    /// <summary>A whole round. Returns how many keys each of its steps has forgotten.</summary>
    public List<int> Forget()
    {
        var (round, epoch, notAfter) = (Guid.NewGuid(), Replica.Standing.Epoch + 1, Timestamp.Max);
        Step(RoundStep.Begin, round);
        Step(RoundStep.Enter, round, epoch);
        List<int> steps = [];
        for (RoundAnswer? answer = null; answer is not { IsComplete: true }; steps.Add(answer.Forgotten))
        {
            answer = Step(RoundStep.Collect, round, epoch, notAfter);
            Assert.Equal((EventualOutcome.Done, null), (answer.Outcome, answer.Detail));
        }

        return steps;
    }

    public T Run<T>(Task<T> task)
    {
        Flush();
        return task.IsCompleted
            ? task.GetAwaiter().GetResult()
            : throw new InvalidOperationException("it does not complete");
    }

    public Lsn? Checkpoint() => Replica.Checkpoint(pace: null, CancellationToken.None);

    public LocalWrite Write(EventualWrite write) => Run(Replica.WriteAsync(write, configuration: 1));

    public DottedSet Read(string key)
    {
        var state = Replica.Read(new StateRequest(Id, 1, Encoding.UTF8.GetBytes(key))).State;
        return state.IsEmpty ? DottedSet.Empty : DottedSetCodec.Decode(state);
    }

    public RoundAnswer Step(RoundStep step, Guid round, long epoch = 0, Timestamp? notAfter = null)
    {
        var answer = Run(
            Replica.StepAsync(new RoundRequest(Id, 1, round, step, epoch, notAfter ?? Timestamp.Max) { Mark = _mark })
        );
        _mark = step == RoundStep.Begin ? answer.Mark : _mark;
        return answer;
    }

    /// <summary>The process is killed; another one opens what is on the disk.</summary>
    public ReplicaRig Restart(FaultyFileSystem disk) =>
        new(
            disk,
            Replica.Options.Policy,
            Replica.Options.Beginning,
            wal: Replica.Options.Wal,
            hasRuns: Runs is not null
        );
}
