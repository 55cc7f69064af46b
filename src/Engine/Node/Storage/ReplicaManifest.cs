using System.Collections.Immutable;
using System.Text.Json.Serialization;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Storage;

/// <summary>
/// The replicas that this node has, and the ids of those that it had (<see cref="ManifestFiles"/>). A replica is listed
/// before its directory is created. It is marked as opened once its log exists, before its first record and first
/// promise. So a marked replica without files was lost, and must not be replaced by an empty one. An unmarked replica
/// has never told other nodes anything.
/// <para>
/// The id of a removed replica stays in the manifest while its range exists. It is written before the files are
/// deleted. So after a crash no half-deleted replica is used, and the id cannot be created again.
/// </para>
/// Not thread-safe, except for <see cref="IsRemoved"/>.
/// </summary>
internal sealed class ReplicaManifest
{
    /// <summary>Each release raises it, so that earlier releases refuse its directories. 0.7.0 has 7.</summary>
    internal const int Format = 8;

    private readonly ManifestFiles _files;
    private volatile Content _content;

    private ReplicaManifest(ManifestFiles files, Content content)
    {
        _files = files;
        _content = content;
    }

    /// <summary>A replica in the manifest.</summary>
    /// <param name="Id">The replica's id, which is also in the headers of its files.</param>
    /// <param name="IsOpened">Whether its log has ever been opened. From then on its files must exist.</param>
    /// <param name="Initial">The voters until a record of the log changes them.</param>
    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)] // a damaged name must not read as "false"
    internal sealed record Entry(Guid Id, bool IsOpened, RangeConfiguration Initial)
    {
        /// <summary>The conflict policy of an eventual keyspace; null in a strong one. It never changes.</summary>
        public ConflictPolicy? Conflict { get; init; }

        public bool IsEventual => Conflict is not null;

        /// <summary>Whether its range was split off another one, so that it began without a vote.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsUnfilled { get; init; }

        /// <summary>
        /// Whether it got a hard state before it was marked as opened. Replicas of 0.3.0 and earlier did not.
        /// </summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool HasHardState { get; init; }

        /// <summary>
        /// Whether it may have lost records with the journal, or at the end of its log. Its next opening takes the vote
        /// of a strong replica, and gives an eventual one a new actor.
        /// </summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool HasForgotten { get; init; }

        /// <summary>Whether its last records are in a file of their own; see <see cref="Tails"/>.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool HasParkedTail { get; init; }

        /// <summary>The actors that an eventual replica got after it had forgotten; null if it never has.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public IReadOnlyList<Guid>? LaterActors { get; init; }
    }

    /// <summary>The whole manifest.</summary>
    /// <param name="Format">Version of the format.</param>
    /// <param name="Replicas">The replicas, by range.</param>
    /// <param name="Removed">The ids of removed replicas, by range. They can never be created again.</param>
    /// <param name="MetaOfferedTo">
    /// The replica to which this node has committed its own for forming the catalog. It never changes.
    /// </param>
    internal sealed record Content(
        int Format,
        ImmutableSortedDictionary<long, Entry> Replicas,
        ImmutableSortedDictionary<long, ImmutableArray<Guid>> Removed,
        Guid? MetaOfferedTo
    )
    {
        public bool HasJournal { get; init; }

        public Guid? HintLog { get; init; }
    }

    /// <summary>Whether the journal must exist. It gets no entry before this is durable.</summary>
    public bool HasJournal => _content.HasJournal;

    /// <summary>The log of hints that must exist; null if the node may begin one.</summary>
    public Guid? HintLog => _content.HintLog;

    /// <summary>Whether earlier releases refuse the directory.</summary>
    public bool IsRaised => _content.Format == Format;

    public IReadOnlyDictionary<long, Entry> Replicas => _content.Replicas;

    /// <summary>The replica to which this node has committed its own for forming the catalog.</summary>
    public Guid? MetaOfferedTo => _content.MetaOfferedTo;

    /// <summary>Replicas whose removal was interrupted by a crash.</summary>
    public IReadOnlyList<(RangeId Range, Guid Replica)> PartlyRemoved =>
        [
            .. _content
                .Replicas.Where(replica => IsRemoved(new RangeId(replica.Key), replica.Value.Id))
                .Select(replica => (new RangeId(replica.Key), replica.Value.Id)),
        ];

    /// <summary>Lets a host refuse the directory of a later release before it changes any file.</summary>
    /// <exception cref="NodeStartException">A later release has used the directory.</exception>
    public static void RefuseNewer(IWalFileSystem files, string directory)
    {
        try
        {
            ManifestFiles.ReadHead(files, directory);
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or WalCorruptionException)
        {
            // The node's storage meets it again, and reports it.
        }
    }

    /// <summary>Whether earlier releases refuse a directory; false if that cannot be told.</summary>
    public static bool IsRaisedIn(IWalFileSystem files, string directory)
    {
        try
        {
            return ManifestFiles.ReadHead(files, directory)?.Format == Format;
        }
        catch (Exception exception)
            when (exception
                    is IOException
                        or UnauthorizedAccessException
                        or WalCorruptionException
                        or NodeStartException
            )
        {
            return false;
        }
    }

    /// <exception cref="NodeStartException">A later release has used the directory.</exception>
    /// <exception cref="WalCorruptionException">A file is damaged or missing.</exception>
    public static ReplicaManifest Load(IWalFileSystem files, string directory)
    {
        var head = ManifestFiles.ReadHead(files, directory);
        if (head is null)
        {
            RequireUnused(files, directory);
            head = new(Format - 1, MetaOfferedTo: null) // until it is raised, the last release may take the directory
            {
                Replicas = ImmutableSortedDictionary<long, Entry>.Empty,
                Removed = ImmutableSortedDictionary<long, ImmutableArray<Guid>>.Empty,
            };
        }

        return new(ManifestFiles.Open(files, directory, head, out var content), content);
    }

    /// <summary>Shuts earlier releases out of the directory. Must precede everything that they cannot read.</summary>
    public void Raise()
    {
        var raised = _content with { Format = Format };
        try
        {
            Write(raised);
        }
        catch (DiskFullException)
        {
            // An upgrade must not need space.
            if (!_files.TryRaiseInPlace())
                throw;
            _content = raised;
        }
    }

    public void SetJournal(bool exists) => Write(_content with { HasJournal = exists });

    /// <summary>
    /// Notes nothing while an earlier release may take the directory, because that release could replace the log and
    /// leave the note.
    /// </summary>
    public void SetHintLog(Guid? log)
    {
        if (IsRaised && log != HintLog)
            Write(_content with { HintLog = log });
    }

    /// <summary>
    /// Notes what has become of tails. That raises the format, because an earlier release would overlook it.
    /// </summary>
    public void Change(IReadOnlyCollection<RangeId> ranges, Func<Entry, Entry> change)
    {
        var changed = ranges.Select(range => KeyValuePair.Create(range.Value, change(Find(range)!)));
        Write(_content with { Format = Format, Replicas = _content.Replicas.SetItems(changed) }, ranges);
    }

    public Entry? Find(RangeId range) => _content.Replicas.GetValueOrDefault(range.Value);

    public bool IsRemoved(RangeId range, Guid replica) =>
        _content.Removed.TryGetValue(range.Value, out var removed) && removed.Contains(replica);

    /// <summary>
    /// Lists new replicas, all or none. Those that are already listed stay. A replica that was never opened is
    /// replaced, because no other node knows it.
    /// </summary>
    /// <returns>Null if all are listed, otherwise the reason why none is.</returns>
    public Failure? Add(IReadOnlyList<PlannedReplica> planned)
    {
        var replicas = _content.Replicas.ToBuilder();
        var removed = _content.Removed;
        foreach (var plan in planned)
        {
            var (range, id, initial) = plan;
            var existing = replicas.GetValueOrDefault(range.Value);
            if (IsRemoved(range, id))
                return Failure.NotApplied(
                    ErrorCode.RangeMoved,
                    $"replica {id} of range {range} was removed from this node and cannot be created again"
                );
            if (existing is { IsOpened: true } && existing.Id != id)
                return Failure.NotApplied(
                    ErrorCode.RangeMoved,
                    $"range {range} has replica {existing.Id} on this node; remove it before creating replica {id}"
                );
            if (existing?.Id == id)
                continue;
            if (existing is not null)
                removed = WithRemoved(removed, range, existing.Id);
            replicas[range.Value] = new Entry(id, IsOpened: false, initial)
            {
                Conflict = plan.Conflict,
                IsUnfilled = plan.IsUnfilled,
            };
        }

        Write(
            _content with
            {
                Replicas = replicas.ToImmutable(),
                Removed = removed,
            },
            planned.Select(plan => plan.Range)
        );
        return null;
    }

    /// <exception cref="InvalidOperationException">Another replica has replaced it.</exception>
    public void MarkOpened(RangeId range, Guid replica)
    {
        if (Find(range) is not { } entry || entry.Id != replica)
            throw new InvalidOperationException($"replica {replica} of range {range} is no longer on this node");
        if (entry.IsOpened)
            return;
        var opened = entry with { IsOpened = true, HasHardState = !entry.IsEventual };
        Write(_content with { Replicas = _content.Replicas.SetItem(range.Value, opened) }, range);
    }

    /// <summary>Sets the first configuration of a replica that was never opened.</summary>
    public void SetInitial(RangeId range, Guid replica, RangeConfiguration initial)
    {
        if (
            Find(range) is not { IsOpened: false } entry
            || entry.Id != replica
            || entry.Initial != RangeConfiguration.Unknown
        )
            throw new InvalidOperationException(
                $"replica {replica} of range {range} already has a configuration or was opened"
            );
        Write(
            _content with
            {
                Replicas = _content.Replicas.SetItem(range.Value, entry with { Initial = initial }),
            },
            range
        );
    }

    /// <summary>Commits this node's replica of the catalog to the first replica that asks.</summary>
    public void OfferMeta(Guid formingReplica)
    {
        if (_content.MetaOfferedTo is null)
            Write(_content with { MetaOfferedTo = formingReplica });
    }

    /// <summary>Lists a replica whose files have taken the place of another one's, and retires that one's id.</summary>
    public void Replace(RangeId range, Entry entry) =>
        Write(
            _content with
            {
                Replicas = _content.Replicas.SetItem(range.Value, entry),
                Removed = WithRemoved(_content.Removed, range, Find(range)!.Id),
            },
            range
        );

    /// <summary>The first half of a removal: retires the id, so that it cannot be created again.</summary>
    public void Retire(RangeId range, Guid replica)
    {
        if (!IsRemoved(range, replica))
            Write(_content with { Removed = WithRemoved(_content.Removed, range, replica) }, range);
    }

    /// <summary>
    /// Ends a removal. A replica that is set aside is retired only here, so "retired and listed" means a deletion.
    /// </summary>
    public void Unlist(RangeId range, Guid replica)
    {
        var removed = IsRemoved(range, replica) ? _content.Removed : WithRemoved(_content.Removed, range, replica);
        if (Find(range)?.Id == replica)
            Write(_content with { Replicas = _content.Replicas.Remove(range.Value), Removed = removed }, range);
    }

    /// <summary>Removes everything about a deleted range. Range ids are never reused.</summary>
    public void Forget(RangeId range) =>
        Write(
            _content with
            {
                Replicas = _content.Replicas.Remove(range.Value),
                Removed = _content.Removed.Remove(range.Value),
            },
            range
        );

    /// <summary>The ranges of which this node has or had a replica.</summary>
    public IReadOnlyList<RangeId> KnownRanges() =>
        [.. _content.Replicas.Keys.Union(_content.Removed.Keys).Select(id => new RangeId(id))];

    /// <summary>The manifest is older than all replicas. An empty one would count them as retired.</summary>
    private static void RequireUnused(IWalFileSystem files, string directory)
    {
        var ranges = Path.Combine(directory, NodeStorage.RangesName);
        if (
            files.FileExists(Path.Combine(directory, Journal.FileName))
            || (files.DirectoryExists(ranges) && files.ListDirectories(ranges).Any(name => name.All(char.IsAsciiDigit)))
        )
            throw new WalCorruptionException(
                Path.Combine(directory, ManifestFiles.FileName),
                0,
                "the file is missing, but the node has data. Put it back, or start the node with an empty directory"
            );
    }

    private static ImmutableSortedDictionary<long, ImmutableArray<Guid>> WithRemoved(
        ImmutableSortedDictionary<long, ImmutableArray<Guid>> removed,
        RangeId range,
        Guid replica
    ) => removed.SetItem(range.Value, removed.TryGetValue(range.Value, out var known) ? known.Add(replica) : [replica]);

    /// <summary>
    /// Writes the files before the memory changes, so that the node never acts on something that a crash could undo.
    /// </summary>
    /// <param name="changed">The new manifest.</param>
    /// <param name="ranges">All ranges whose replica or removed ids differ in it.</param>
    private void Write(Content changed, params IEnumerable<RangeId> ranges)
    {
        if (changed == _content && !_files.IsInDoubt)
            return;
        _files.Write(changed, [.. ranges.Select(range => range.Value)]);
        _content = changed;
    }
}
