using System.Collections.Concurrent;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Membership;

/// <summary>
/// One node's replica of a value that a small group of nodes keeps: a range with one key, which needs no catalog and
/// elects its leader by itself.
/// <para>
/// It works whatever the wall clocks say, because nodes must meet before they can compare them. So its clock takes
/// every timestamp that it hears. That is safe here: nobody reads the value at a timestamp, and leases run on the
/// monotonic clock.
/// </para>
/// <para>
/// The host calls <see cref="Tick"/> from one thread at a time. All else may be called on any thread that may wait for
/// the disk.
/// </para>
/// </summary>
internal sealed class ReplicatedValue : IAsyncDisposable
{
    /// <summary>The largest value.</summary>
    public const int MaxBytes = 1 << 20;

    private const int KeysPerCollection = 16;

    private static readonly RangeId Range = new(long.MaxValue);
    private static readonly RangeDescriptor Descriptor = new(Range, "membership", [], null, Generation: 1, []);

    /// <summary>Small files, and no reserve: nodes must be able to start and stop while their disks are full.</summary>
    private static readonly WalOptions Wal = new()
    {
        MaxSegmentBytes = 256 << 10,
        MinCheckpointBytes = 256 << 10,
        ReservedFreeBytes = 0,
    };

    /// <summary>Voters campaign this long after each other, so that they seldom split the vote.</summary>
    private static readonly TimeSpan Stagger = TimeSpan.FromMilliseconds(200);

    private readonly ReplicatedValueOptions _options;
    private readonly ReplicaAcceptor _acceptor;
    private readonly HybridLogicalClock _clock;
    private readonly IReplicaTransport _transport;

    /// <summary>Whether each follower has room to lead, by its answers since this leader's disk has filled.</summary>
    private readonly ConcurrentDictionary<Guid, bool> _hasRoom = new();

    private volatile RangeLeader? _contender;
    private volatile ValueLeader? _leader;
    private volatile string? _failure;
    private long? _leaderlessSince;

    /// <summary>Opens the replica's files, or creates them.</summary>
    /// <exception cref="WalCorruptionException">
    /// A file is damaged. The replica's id must never be used again.
    /// </exception>
    /// <exception cref="IOException">The files cannot be used now.</exception>
    public ReplicatedValue(ReplicatedValueOptions options, IWalFileSystem files, IReplicaTransport transport)
    {
        _options = options;
        _clock = new HybridLogicalClock(options.Time, HybridLogicalClock.DefaultMaxOffset);
        _transport = new ListeningTransport(transport, _clock, _hasRoom);
        var initial = options.IsFirst ? new RangeConfiguration([options.Replica], []) : RangeConfiguration.Unknown;
        var replica = RangeReplica.Open(
            new RangeReplicaOptions(
                Range,
                options.Replica.Id,
                options.Directory,
                Wal with
                {
                    NeedsDirectory = options.NeedsDirectory,
                    Ends = options.Ends,
                },
                GroupCommitOptions.Default,
                initial
            ),
            files,
            _clock
        );
        _acceptor = new ReplicaAcceptor(
            replica,
            options.Replication,
            options.Time,
            new LeaseMemory(options.Time, options.Time.GetTimestamp())
        );
    }

    /// <summary>This replica.</summary>
    public ReplicaDescriptor Replica => _options.Replica;

    /// <summary>The leadership of this node; null unless it leads.</summary>
    public ValueLeader? Leader => _leader is { IsOver: false } leader ? leader : null;

    /// <summary>The voters, as far as this replica knows.</summary>
    public RangeConfiguration Voters => _acceptor.Configuration;

    /// <summary>Why the replica answers no more and must be opened again; null while it works.</summary>
    public string? BrokenReason => _failure ?? _acceptor.Replica.BrokenReason;

    /// <summary>
    /// Sends a leader's heartbeats, ends a leadership that cannot commit, and campaigns where nobody leads. Due several
    /// times per heartbeat.
    /// </summary>
    /// <param name="isLeaderKnown">
    /// Whether a leader has just answered this node. A replica that was replaced hears nothing else of it.
    /// </param>
    public void Tick(bool isLeaderKnown)
    {
        if (_contender is { IsStopped: false } contender)
        {
            contender.Tick();
            if (contender.ShouldGiveUp)
                _ = contender.DisposeAsync().AsTask();
            else if (contender.FullReason is null)
                _hasRoom.Clear();
            else if (FindWithRoom(contender) is { } transferee)
                _ = contender.HandOverAsync(transferee.Node).AsTask();
        }
        else if (IsTimeToCampaign(isLeaderKnown))
        {
            _ = CampaignAsync();
        }
    }

    /// <summary>
    /// The newest value in this replica's files, which may be outdated or never commit; null if it has none.
    /// </summary>
    internal byte[]? ReadStored()
    {
        using var versions = _acceptor.Replica.ReadWholeLog().Store;
        return versions.Get(ValueLeader.Key, Timestamp.Max, withValue: true) is { } newest
            ? StoredValue.Read(newest.Value).Value.ToArray()
            : null;
    }

    /// <summary>Removes old values from memory and from the log. Due now and then.</summary>
    public async Task CompactAsync()
    {
        if (Leader is { } leader)
            await leader.ForgetOldValuesAsync();
        Guarded(() =>
        {
            _acceptor.Replica.CollectGarbageSlice(KeysPerCollection);
            return _acceptor.Replica.ShouldCheckpoint() ? _acceptor.Replica.Checkpoint(CancellationToken.None) : null;
        });
    }

    /// <summary>Answers a candidate. Null stands for no answer, here and below.</summary>
    public PromiseAnswer? Promise(PromiseRequest request) =>
        Guarded(() =>
        {
            _clock.Restore(request.Clock);
            return _acceptor.Promise(request);
        });

    /// <summary>Takes a leader's records or heartbeat.</summary>
    public AppendAnswer? Append(AppendRequest request) =>
        Guarded(() =>
        {
            _clock.Restore(request.Clock);
            var answer = _acceptor.Append(request);
            if (_acceptor.Applier.HasUnapplied)
                _acceptor.ApplyCommitted();
            var lacksRoom = _acceptor.Replica.Log.MeasureReserve() < Wal.MaxSegmentBytes;
            return answer with { LacksRoomToLead = lacksRoom };
        });

    /// <summary>Gives a candidate records that it lacks.</summary>
    public FetchAnswer? Fetch(FetchRequest request) => Guarded(() => _acceptor.Fetch(request));

    /// <summary>Takes a block of a leader's snapshot.</summary>
    public SnapshotAnswer? ReceiveSnapshot(SnapshotChunk chunk) =>
        Guarded(() =>
        {
            _clock.Restore(chunk.Timestamp);
            return _acceptor.ReceiveSnapshot(chunk);
        });

    /// <summary>Learns that the leader has stopped.</summary>
    public ReleaseNotice? Release(ReleaseNotice notice) =>
        Guarded(() =>
        {
            _acceptor.Release(notice);
            return notice;
        });

    /// <summary>Hands a leadership over, and closes the files. The host calls <see cref="Tick"/> no more.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_contender is { } contender)
        {
            var ending = contender.HandOverAsync(contender.FindCaughtUp()?.Node ?? "").AsTask();
            while (await Task.WhenAny(ending, Task.Delay(_options.Replication.RetryPause, _options.Time)) != ending)
                contender.Tick(); // its wait for a quorum ends only by ticks
        }

        _acceptor.Dispose();
    }

    /// <summary>
    /// A successor serves nothing until a majority has logged its first record, and this leader could not return
    /// without such a record either. So it stays, and serves reads, unless the successor and a majority have room.
    /// </summary>
    private ReplicaDescriptor? FindWithRoom(RangeLeader leader)
    {
        bool HasRoom(Guid replica) => _hasRoom.GetValueOrDefault(replica);
        return Quorum.IsReached(leader.Configuration, HasRoom) ? leader.FindCaughtUp(HasRoom) : null;
    }

    private bool IsTimeToCampaign(bool isLeaderKnown)
    {
        var place = _acceptor.Configuration.Members.ToList().IndexOf(Replica);
        if (place >= 0 && !_acceptor.ExpectsLeader && _acceptor.Transferee == Replica.Node && !isLeaderKnown)
            return BrokenReason is null;
        if (
            place < 0
            || isLeaderKnown
            || BrokenReason is not null
            || (_acceptor.ExpectsLeader && _acceptor.LeaseOverFor < TimeSpan.Zero)
        )
        {
            _leaderlessSince = null;
            return false;
        }

        _leaderlessSince ??= _options.Time.GetTimestamp();
        return _options.Time.GetElapsedTime(_leaderlessSince.Value) >= Stagger * place;
    }

    private async Task CampaignAsync()
    {
        _leaderlessSince = null;
        var contender = _contender = new RangeLeader(
            _acceptor,
            _transport,
            new RangeLeaderOptions(
                Descriptor,
                KeyspacePartitioning.Range,
                Replica.Node,
                Region: "",
                MaxBytes,
                _options.NewNonce(),
                _options.Schedule,
                _options.Time,
                NoTransactionRecovery.Instance
            )
        );
        if (await contender.StartAsync() is null)
            _leader = new ValueLeader(contender);
    }

    private T? Guarded<T>(Func<T> work)
    {
        try
        {
            return BrokenReason is null ? work() : default;
        }
        catch (Exception exception) when (OutOfMemory.IsCause(exception))
        {
            _acceptor.Replica.DropState();
            return default;
        }
        catch (Exception exception)
            when (exception is WalBrokenException or WalCorruptionException or InvalidDataException)
        {
            _failure = exception.Message;
            return default;
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException or IOException or LogTruncatedException or LogReplacedException)
        {
            return default; // it was just closed, or cannot write now
        }
    }

    /// <summary>
    /// Raises the clock to the timestamps of each answer, before the machines could refuse them. It also notes which
    /// followers have room to lead.
    /// </summary>
    private sealed class ListeningTransport(
        IReplicaTransport transport,
        HybridLogicalClock clock,
        ConcurrentDictionary<Guid, bool> hasRoom
    ) : IReplicaTransport
    {
        public async Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request)
        {
            var answer = await transport.PromiseAsync(to, request);
            if (answer is not null)
                clock.Restore(Timestamp.Later(answer.Clock, Timestamp.Later(answer.MaxLeaseTimestamp, answer.Closed)));
            return answer;
        }

        public async Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request)
        {
            var answer = await transport.AppendAsync(to, request);
            if (answer is not null)
                clock.Restore(answer.Clock);
            hasRoom[to.Id] = answer is { LacksRoomToLead: false };
            return answer;
        }

        public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) =>
            transport.FetchAsync(to, request);

        public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
            transport.SnapshotAsync(to, chunk);

        public void Release(ReplicaDescriptor to, ReleaseNotice notice) => transport.Release(to, notice);
    }
}
