using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>The catalog's rows in memory.</summary>
internal sealed class FakeMetaLeader : SilentRange
{
    private readonly SortedDictionary<string, ReadOnlyMemory<byte>> _rows = new(StringComparer.Ordinal);
    private Timestamp _version = new(1);

    public FakeMetaLeader()
    {
        _rows[MetaRows.CatalogKey] = MetaRows.Encode(new CatalogRow(Guid.Empty, 7, 1));
        _rows[MetaRows.KeyspaceKey("wide")] = MetaRows.Encode(
            new KeyspaceRow(new KeyspaceDescriptor { Name = "wide" }, KeyspaceState.Active)
        );
        _rows[MetaRows.RangeKey(FakeRanges.Left)] = MetaRows.Encode(
            new RangeDescriptor(
                FakeRanges.Left,
                "wide",
                [],
                "m"u8.ToArray(),
                Generation: 3,
                FakeRanges.On("n1", "n2", "n3")
            )
        );
        _rows[MetaRows.RangeKey(FakeRanges.Right)] = MetaRows.Encode(
            new RangeDescriptor(
                FakeRanges.Right,
                "wide",
                "m"u8.ToArray(),
                null,
                Generation: 4,
                FakeRanges.On("n3", "n1", "n2")
            )
        );
        _rows[MetaRows.NodeKey("n1")] = MetaRows.Encode(
            new NodeRow("n1", Guid.Empty, "local", 1, NodeState.Active, null)
            {
                RecordFormat = NodeRow.CurrentRecordFormat,
            }
        );
    }

    /// <summary>How often it was asked whether there is anything new.</summary>
    public int Refreshes { get; private set; }

    public RangeDescriptor Range(RangeId range) => MetaRows.Decode<RangeDescriptor>(_rows[MetaRows.RangeKey(range)]);

    /// <summary>Somebody else changes a row between a node's look and its own change.</summary>
    public void Interfere() => _version = _version.Next;

    public void ChangeAt(Timestamp version) => _version = version;

    public void Replace(Dictionary<string, byte[]> rows)
    {
        _rows.Clear();
        foreach (var (key, value) in rows)
            _rows[key] = value;
    }

    public void Put<T>(string key, T row)
    {
        _rows[key] = MetaRows.Encode(row);
        Interfere();
    }

    /// <summary>The keyspace names its home.</summary>
    public void NameHome() =>
        _rows[MetaRows.KeyspaceKey("wide")] = MetaRows.Encode(
            new KeyspaceRow(
                new KeyspaceDescriptor
                {
                    Name = "wide",
                    Regions = new KeyspaceRegions { Home = "local" },
                },
                KeyspaceState.Active
            )
        );

    /// <summary>Cuts the left range at <c>g</c>; what is above belongs to a new range.</summary>
    public void SplitLeft(RangeId upper)
    {
        _rows[MetaRows.RangeKey(FakeRanges.Left)] = MetaRows.Encode(
            Range(FakeRanges.Left) with
            {
                End = "g"u8.ToArray(),
                Generation = 5,
            }
        );
        _rows[MetaRows.RangeKey(upper)] = MetaRows.Encode(
            new RangeDescriptor(
                upper,
                "wide",
                "g"u8.ToArray(),
                "m"u8.ToArray(),
                Generation: 1,
                FakeRanges.On("n1", "n2", "n3")
            )
        );
        Interfere();
    }

    /// <summary>The left range has its replicas on other nodes now.</summary>
    public void MoveLeft(params string[] nodes)
    {
        _rows[MetaRows.RangeKey(FakeRanges.Left)] = MetaRows.Encode(
            Range(FakeRanges.Left) with
            {
                Replicas = FakeRanges.On(nodes),
            }
        );
        Interfere();
    }

    /// <summary>The keyspace was deleted, and another one has its name.</summary>
    public void Recreate(RangeId only, Timestamp createdAt = default)
    {
        _rows[MetaRows.KeyspaceKey("wide")] = MetaRows.Encode(
            new KeyspaceRow(new KeyspaceDescriptor { Name = "wide", CreatedAt = createdAt }, KeyspaceState.Active)
        );
        _rows.Remove(MetaRows.RangeKey(FakeRanges.Left));
        _rows.Remove(MetaRows.RangeKey(FakeRanges.Right));
        _rows[MetaRows.RangeKey(only)] = MetaRows.Encode(
            new RangeDescriptor(only, "wide", [], null, Generation: 1, FakeRanges.On("n1", "n2", "n3"))
        );
        Interfere();
    }

    /// <summary>A second keyspace, with these ranges.</summary>
    public void AddKeyspace(KeyspaceState state, params RangeId[] ranges)
    {
        _rows[MetaRows.KeyspaceKey("second")] = MetaRows.Encode(
            new KeyspaceRow(new KeyspaceDescriptor { Name = "second" }, state)
        );
        foreach (var (index, id) in ranges.Index())
        {
            var (start, end) = (index == 0 ? [] : Border(index), index == ranges.Length - 1 ? null : Border(index + 1));
            _rows[MetaRows.RangeKey(id)] = MetaRows.Encode(
                new RangeDescriptor(id, "second", start, end, Generation: 1, FakeRanges.On("n1", "n2", "n3"))
            );
        }

        Interfere();

        static byte[] Border(int index) => [(byte)(index >> 8), (byte)index];
    }

    /// <summary>So many of the next calls find nobody who leads the range.</summary>
    public int Electing { get; set; }

    /// <summary>Whether reads get no answer.</summary>
    public bool IsSilent { get; set; }

    /// <summary>Calls that found nobody.</summary>
    public int Refusals { get; private set; }

    /// <summary>A keyspace with the range <see cref="FakeRanges.Left"/>, which <c>wide</c> loses.</summary>
    public void Rename(string keyspace)
    {
        _rows.Remove(MetaRows.KeyspaceKey("wide"));
        _rows.Remove(MetaRows.RangeKey(FakeRanges.Right));
        _rows[MetaRows.KeyspaceKey(keyspace)] = MetaRows.Encode(
            new KeyspaceRow(new KeyspaceDescriptor { Name = keyspace }, KeyspaceState.Active)
        );
        _rows[MetaRows.RangeKey(FakeRanges.Left)] = MetaRows.Encode(
            Range(FakeRanges.Left) with
            {
                Keyspace = keyspace,
                End = null,
            }
        );
        Interfere();
    }

    /// <summary>Called before the next write.</summary>
    public Action? BeforeWrite { get; set; }

    public override ValueTask<WriteResult> WriteAsync(RangeWrite request)
    {
        var before = BeforeWrite;
        BeforeWrite = null;
        before?.Invoke();
        if (IsElecting() is { } electing)
            return new(WriteResult.Failed(electing));
        if (request.Writes[0].Condition.Version != _version)
            return new(WriteResult.Failed(Failure.NotApplied(ErrorCode.VersionMismatch, "somebody was first")));
        _version = _version.Next;
        foreach (var write in request.Writes)
            _rows[System.Text.Encoding.UTF8.GetString(write.Key.Span)] = write.Value;
        return new(new WriteResult { Version = _version });
    }

    public override ValueTask<ReadResult> ReadAsync(RangeRead request)
    {
        Refreshes++;
        if (IsSilent)
            return new(new TaskCompletionSource<ReadResult>().Task);
        if (IsElecting() is { } electing)
            return new(ReadResult.Failed(electing));
        return new(
            new ReadResult
            {
                Found = true,
                Version = _version,
                ReadTimestamp = _version,
                Value = _rows[MetaRows.CatalogKey],
            }
        );
    }

    public override ValueTask<ScanResult> ScanAsync(RangeScan request) =>
        new(
            new ScanResult
            {
                ReadTimestamp = _version,
                Items =
                [
                    .. _rows.Select(row => new ScanItem(
                        MetaRows.Bytes(row.Key),
                        _version,
                        MetaRows.ContentType,
                        row.Value
                    )),
                ],
            }
        );

    private Failure? IsElecting()
    {
        if (Electing == 0)
            return null;
        Electing--;
        Refusals++;
        return Failure.NotApplied(ErrorCode.Unavailable, "range 0 is electing its leader");
    }
}
