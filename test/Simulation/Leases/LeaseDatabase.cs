using System.Text;
using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Leases;

/// <summary>
/// The database under the leases, as other simulations prove it to be: each operation is one atomic step. It judges
/// every commit. The value of a key is the name of the lease with which it was put, or empty.
/// </summary>
internal sealed class LeaseDatabase(World world)
{
    public const string Leases = "system.leases";
    public const int MaxKeys = 3;

    private const string Alive = "lease/alive/";
    private const string Ended = "lease/ended/";

    private readonly SortedDictionary<string, ScanItem> _rows = new(StringComparer.Ordinal);
    private readonly List<RangeChange> _changes = [];
    private readonly Dictionary<string, TimeSpan> _renewedAt = new(StringComparer.Ordinal);
    private Timestamp _now = new(1);

    /// <summary>The leases whose holders have asked for their end.</summary>
    public HashSet<string> Released { get; } = new(StringComparer.Ordinal);

    /// <summary>An undecided transaction holds the changes back at this timestamp; null for none.</summary>
    public Timestamp? HeldAt { get; set; }

    public Timestamp Now => _now;

    public int Expired { get; private set; }

    public int KeysDeleted { get; private set; }

    /// <summary>All rows of leases, and all keys that belong to one.</summary>
    public IEnumerable<string> Leftovers =>
        _rows.Where(row => IsOfLeases(row.Key) || !row.Value.Value.IsEmpty).Select(row => row.Key);

    /// <summary>For each key with a lease: when that was renewed last, and its time to live.</summary>
    public IEnumerable<(string Key, TimeSpan RenewedAt, TimeSpan TimeToLive)> LeasedKeys =>
        _rows
            .Where(row => !IsOfLeases(row.Key) && !row.Value.Value.IsEmpty)
            .Select(row => (row.Key, _renewedAt[Text(row.Value.Value)], LeaseId.TimeToLiveOf(Text(row.Value.Value))));

    public WriteResult Write(string keyspace, KeyWrite[] writes)
    {
        foreach (var write in writes)
        {
            var found = Find(keyspace, write.Key);
            if (
                (write.Condition.Kind == ConditionKind.Exists && found is null)
                || (write.Condition.Kind == ConditionKind.VersionEquals && found?.Version != write.Condition.Version)
            )
                return WriteResult.Failed(Failure.NotApplied(ErrorCode.VersionMismatch, "another version"));
        }

        return new() { Version = Commit([.. writes.Select(write => new TransactWrite(keyspace, write, null))]) };
    }

    public ReadResult Read(string keyspace, ReadOnlyMemory<byte> key) =>
        Find(keyspace, key) is { } item
            ? new()
            {
                Found = true,
                Version = item.Version,
                Value = item.Value,
            }
            : new();

    public ScanResult Scan(string keyspace, ScanQuery query) =>
        new() { Items = [.. Below($"{keyspace} {Text(query.Start)}")], ReadTimestamp = _now };

    public TransactResult Transact(TransactRequest request)
    {
        var result = new TransactResult
        {
            FailedChecks = [.. request.Checks.Index().Where(each => !Holds(each.Item)).Select(each => each.Index)],
            Reads = [.. request.Reads.Select(read => new TransactFound { Item = Find(read.Keyspace, read.Start) })],
        };
        return result.FailedChecks.Count > 0
            ? result
            : result with
            {
                Committed = true,
                CommitTimestamp = Commit(request.Writes),
            };
    }

    public RangeChangesResult Changes(Timestamp after)
    {
        var resolved = HeldAt ?? (_now = _now.Next);
        return new()
        {
            Changes = _changes.FindAll(change => change.Version > after && change.Version <= resolved),
            Resolved = resolved,
        };
    }

    private Timestamp Commit(IReadOnlyList<TransactWrite> writes)
    {
        _now = _now.Next;
        foreach (var (keyspace, write, _) in writes)
        {
            var (key, isPut) = (Text(write.Key), write.Kind == WriteKind.Put);
            world.Trace.Write(world, null, $"{write.Kind} {keyspace} {key}");
            if (keyspace == Leases)
                JudgeRow(key, isPut);
            else
                JudgeKey(key, isPut, isPut ? write.Value : Find(keyspace, write.Key)?.Value);
            if (isPut)
                _rows[$"{keyspace} {key}"] = new(write.Key, _now, "", write.Value);
            else if (!_rows.Remove($"{keyspace} {key}"))
                continue;
            if (keyspace == Leases && write.Key.Span.StartsWith(LeaseRows.StatePrefix))
                _changes.Add(new(write.Key, _now, !isPut, default, default, "", default, default));
        }

        foreach (var put in writes.Where(put => put.Keyspace != Leases && !put.Write.Value.IsEmpty))
        {
            if (Below($"{Leases} key/{Text(put.Write.Value)}/").Count() > MaxKeys)
                world.Fail($"lease {Text(put.Write.Value)} has more than {MaxKeys} keys");
        }

        return _now;
    }

    private void JudgeRow(string key, bool isPut)
    {
        if (key == Text(LeaseRows.Served))
            return;
        var name = key[^LeaseId.Digits..];
        if (key == Alive + name && isPut)
        {
            if (_renewedAt.ContainsKey(name) && !IsAlive(name))
                world.Fail($"lease {name} lives again");
            _renewedAt[name] = world.Elapsed;
        }
        else if (key == Alive + name && !Released.Contains(name))
        {
            Expired++;
            if (world.Elapsed - _renewedAt[name] < LeaseId.TimeToLiveOf(name))
                world.Fail($"lease {name} ends {world.Elapsed - _renewedAt[name]} after its renewal");
        }
        else if (key == Ended + name && !isPut && _rows.Values.Any(row => Text(row.Value) == name))
        {
            world.Fail($"lease {name} is forgotten, and still has a key");
        }
    }

    private void JudgeKey(string key, bool isPut, ReadOnlyMemory<byte>? value)
    {
        if (value is null)
            return;
        var name = Text(value.Value);
        if (isPut && name.Length > 0 && !IsAlive(name))
            world.Fail($"key {key} joins lease {name}, which has ended");
        if (!isPut && (name.Length == 0 || IsAlive(name)))
            world.Fail($"key {key} is deleted, and belongs to no lease that has ended");
        KeysDeleted += isPut ? 0 : 1;
    }

    private bool Holds(TransactCheck check) =>
        (check.Kind, Find(check.Keyspace, check.Key)) switch
        {
            (CheckKind.VersionEquals, var found) => found?.Version == check.Version,
            (CheckKind.Exists, var found) => found is not null,
            (CheckKind.NotExists, var found) => found is null,
            _ => throw new NotSupportedException($"{check.Kind}"),
        };

    private bool IsAlive(string name) => _rows.ContainsKey($"{Leases} {Alive}{name}");

    private IEnumerable<ScanItem> Below(string prefix) =>
        _rows.Where(row => row.Key.StartsWith(prefix, StringComparison.Ordinal)).Select(row => row.Value);

    private ScanItem? Find(string keyspace, ReadOnlyMemory<byte> key) =>
        _rows.TryGetValue($"{keyspace} {Text(key)}", out var item) ? item : null;

    private static bool IsOfLeases(string row) => row.StartsWith(Leases, StringComparison.Ordinal);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.ASCII.GetString(bytes.Span);
}
