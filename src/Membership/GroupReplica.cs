using System.Text.Json;
using GrainDb.Engine.Membership;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Files;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using Microsoft.Extensions.Logging;

namespace GrainDb.Membership;

/// <summary>
/// This node's replica of the group's value. Every node has one, which stays empty until a leader makes it a voter. One
/// that breaks is opened again. One whose files are damaged or missing may have forgotten a promise, so it begins anew
/// under another id, and the leader replaces the old voter. Only a start takes a missing directory for lost: a node
/// that runs waits for it.
/// </summary>
internal sealed class GroupReplica(
    string node,
    ClusterDirectory directory,
    AddressBook addresses,
    IReplicaTransport transport,
    TimeSpan deadAfter,
    TimeProvider time,
    ILogger logger
) : IAsyncDisposable
{
    private static readonly TimeSpan ReopenPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CompactInterval = TimeSpan.FromMinutes(1);

    private readonly SlotFailures _slotFailures = new(logger);
    private volatile ReplicatedValue? _value;
    private volatile GroupLeader? _leader;
    private TimeBudget _untilOpen = new(time, TimeSpan.Zero);
    private TimeBudget _untilCompact = new(time, CompactInterval);
    private bool _expectsDirectory;
    private Task _syncingEnd = Task.CompletedTask;

    /// <summary>Syncs the slot that says where its log ends. Without it the log creates none.</summary>
    public LogEnds? Ends { get; init; }

    /// <summary>Null while its files cannot be used.</summary>
    public ReplicatedValue? Value => _value;

    /// <summary>Null unless this node leads the group.</summary>
    public GroupLeader? Leader => _leader is { Value.IsOver: false } leader ? leader : null;

    /// <summary>
    /// The cluster's authority, if this node votes or has voted. It opens the files as a start does, and closes them.
    /// </summary>
    public static async Task<Authority?> FindAuthorityAsync(
        string node,
        ClusterDirectory directory,
        TimeProvider time,
        ILogger logger
    )
    {
        // Without a tick, the replica neither leads nor sends.
        await using var replica = new GroupReplica(node, directory, null!, null!, TimeSpan.Zero, time, logger);
        replica._value = replica.Open();
        return replica._value.ReadStored() is { } stored
            ? JsonSerializer.Deserialize(stored, FileJson.Default.ClusterRecord)!.Authority
            : null;
    }

    /// <summary>One caller at a time.</summary>
    public async Task TickAsync(bool isLeaderKnown, Func<string, NodeState?> stateOf)
    {
        if (_value is { BrokenReason: { } reason })
        {
            MembershipLog.FilesFailed(logger, reason);
            await DisposeAsync();
        }

        if (_value is null && _untilOpen.IsOver)
        {
            _untilOpen = new TimeBudget(time, ReopenPause);
            _value = Open();
            _expectsDirectory = true;
        }

        if (_value is not { } value)
            return;
        value.Tick(isLeaderKnown);
        if (value.Leader != _leader?.Value)
        {
            _leader?.Dispose();
            _leader = value.Leader is { } leading
                ? new GroupLeader(leading, node, directory, addresses, deadAfter, time, logger)
                : null;
        }

        _leader?.Tick(stateOf);
        if (Ends is { IsWaiting: true } && _syncingEnd.IsCompleted)
            _syncingEnd = Task.Run(() => _slotFailures.NoteRound(Ends.Sync())); // a slow disk must not delay the ticks
        if (_untilCompact.IsOver)
        {
            _untilCompact = new TimeBudget(time, CompactInterval);
            _ = Task.Run(value.CompactAsync); // it waits for a majority, which needs the next ticks
        }
    }

    public async ValueTask DisposeAsync()
    {
        var value = _value;
        _value = null;
        if (value is not null)
            await value.DisposeAsync();
        _leader?.Dispose();
    }

    private ReplicatedValue Open()
    {
        var hasDirectory = directory
            .Files.ListDirectories(directory.Path)
            .Contains(Path.GetFileName(directory.ReplicaPath), StringComparer.Ordinal);
        if (_expectsDirectory && !hasDirectory)
            throw new IOException($"{directory.ReplicaPath} is away; if it is lost, start the node again");
        var damage = hasDirectory ? "its id is missing" : null;
        if (directory.Replica is { } known)
        {
            try
            {
                return
                    hasDirectory
                    && directory.Files.ListFiles(directory.ReplicaPath).Any(name => name != StopSegment.Name)
                    ? Open(known)
                    : throw new WalCorruptionException(directory.ReplicaPath, 0, "its files are missing");
            }
            catch (Exception exception) when (exception is UnknownFormatException or InvalidDataException)
            {
                throw new StartRefusedException(
                    $"this program cannot read {directory.ReplicaPath}, so a later one may have written it: "
                        + exception.Message,
                    exception
                );
            }
            catch (WalCorruptionException exception)
            {
                directory.Replica = null;
                damage = exception.Message;
            }
        }

        if (damage is not null)
        {
            var aside = directory.ReplicaPath + ".damaged";
            _expectsDirectory = false;
            if (hasDirectory)
            {
                if (PathStatus.IsDirectory(aside))
                    FilesInUse.Repeat(() => Directory.Delete(aside, recursive: true));
                FilesInUse.Repeat(() => Directory.Move(directory.ReplicaPath, aside));
            }

            MembershipLog.Damaged(logger, aside, damage);
        }

        // Nobody hears the new id before its files exist and it is durable.
        directory.Files.CreateDirectory(directory.ReplicaPath);
        var identity = new ReplicaIdentity(Guid.NewGuid(), IsFirst: directory.Founding is not null);
        var value = Open(identity);
        try
        {
            directory.Replica = identity;
            return value;
        }
        catch
        {
            _ = value.DisposeAsync().AsTask(); // it never led, so this only closes its files
            throw;
        }
    }

    private ReplicatedValue Open(ReplicaIdentity identity) =>
        new(
            new ReplicatedValueOptions(
                new(node, identity.Id),
                directory.ReplicaPath,
                identity.IsFirst,
                Guid.NewGuid,
                static work => _ = Task.Run(work),
                time
            )
            {
                NeedsDirectory = true,
                Ends = Ends,
            },
            directory.Files,
            transport
        );
}
