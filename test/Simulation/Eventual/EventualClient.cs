using System.Globalization;
using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Eventual;

/// <summary>
/// One client: reads and writes a few keys through any node, with the contexts that it was given, and records what it
/// was told.
/// </summary>
internal sealed class EventualClient(
    SimulatedCluster cluster,
    EventualHistory history,
    ClientProcess process,
    LateAttempts late
)
{
    public static readonly string[] Keys = ["a", "b", "c", "d"];

    private static readonly string[] Names = ["p", "q", "r", "s", "t"];
    private const int MaxRepeats = 4;

    private readonly EventualProfile _profile = cluster.Profile.Eventual!;
    private readonly Random _random = process.Random;
    private readonly Dictionary<string, CausalContext> _seen = [];
    private int _puts;

    /// <summary>The region of the present operation. Repetitions stay in it.</summary>
    private int _region;

    public ClientProcess Process => process;

    public bool IsDone { get; private set; }

    public int Succeeded { get; private set; }

    private bool IsCounting => _profile.Policy == ConflictPolicy.Counter;

    private EventualLevel Majority => _profile.Regions == 1 ? EventualLevel.Quorum : EventualLevel.Local;

    /// <summary>A key of a scenario, which no other client uses.</summary>
    public string NewKey()
    {
        history.ScenarioKeys.Add($"k{history.ScenarioKeys.Count}");
        return history.ScenarioKeys[^1];
    }

    public Task PutAsync(string key, string node, EventualLevel level) =>
        WriteAsync(key, node, level, CausalContext.None, delete: false);

    public async Task DeleteAsync(string key, string node)
    {
        await ReadAsync(key, node, Majority);
        if (_seen.TryGetValue(key, out var seen))
            await WriteAsync(key, node, Majority, seen, delete: true);
    }

    public async Task RunAsync()
    {
        while (cluster.AreThingsBreaking)
        {
            var key = Keys[_random.Next(_profile.Keys)];
            _region = _profile.Regions == 1 ? 0 : _random.Next(_profile.Regions);
            if (_random.Next(2) == 0)
                await ReadAsync(key, AnyNode(), AnyLevel());
            else if (IsCounting)
                await IncrementAsync(key);
            else if (_profile.HasFields)
                await OperateAsync(key);
            else
                await WriteAsync(key);
            await process.PauseUpToAsync(_profile.LongestPause.TotalSeconds);
        }

        IsDone = true;
    }

    public async Task ReadAsync(string key, string node, EventualLevel level)
    {
        var (began, timeout, bytes) = (cluster.World.Now, AnyTimeout(), Encoding.UTF8.GetBytes(key));
        var result = await process.CallAsync(node, $"read {key}", timeout, there =>
            there.Node.Partitions.Router.ReadAsync(EventualKeyspace.Name, bytes, level, timeout, CancellationToken.None)
        );
        if (result is not { Failure: null })
            return;
        Succeeded++;
        var set = result.State.IsEmpty ? DottedSet.Empty : DottedSetCodec.Decode(result.State);
        history.Read(key, set, began, Reached(level));
        _seen[key] = ContextOf(key, result.Context);
    }

    private Task WriteAsync(string key)
    {
        var seen =
            _random.NextDouble() < _profile.InformedShare && _seen.TryGetValue(key, out var context)
                ? context
                : CausalContext.None;
        var delete = seen != CausalContext.None && _random.NextDouble() < _profile.DeleteShare;
        return WriteAsync(key, AnyNode(), AnyLevel(), seen, delete);
    }

    private async Task WriteAsync(string key, string node, EventualLevel level, CausalContext seen, bool delete)
    {
        var write = new EventualWrite
        {
            Key = Encoding.UTF8.GetBytes(key),
            Kind = delete ? EventualWriteKind.Delete : EventualWriteKind.Put,
            Value = delete
                ? default
                : Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{process.Name}.{++_puts}")),
            Context = seen == CausalContext.None ? default : seen.Encode(),
        };
        history.Attempt(key, seen.Seen, delete);
        if (await SendAsync(node, write, level) is { Failure: null } result)
        {
            Succeeded++;
            history.Acknowledge(key, result, seen.Seen, Reached(level), delete);
        }
    }

    /// <summary>Writes or removes elements of a set, fields of a map, or a register.</summary>
    private async Task OperateAsync(string key)
    {
        var policy = _profile.Policy;
        var deletes = _random.Next(12) == 0;
        var removes = deletes || (policy != ConflictPolicy.Register && _random.NextDouble() < _profile.DeleteShare);
        var seen = removes && _random.NextDouble() < _profile.InformedShare ? _seen.GetValueOrDefault(key) : null;
        string[] names =
            policy == ConflictPolicy.Register
                ? [""]
                : [.. Names.OrderBy(_ => _random.Next()).Take(1 + _random.Next(2))];
        var value =
            policy == ConflictPolicy.ObservedRemoveSet || removes
                ? default
                : Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{process.Name}.{++_puts}"));
        var action =
            removes ? CrdtAction.Remove
            : policy == ConflictPolicy.ObservedRemoveSet ? CrdtAction.Add
            : CrdtAction.Set;
        var write = new EventualWrite
        {
            Key = Encoding.UTF8.GetBytes(key),
            Kind = deletes ? EventualWriteKind.Delete : EventualWriteKind.Operate,
            Operation = deletes
                ? null
                : new(action, 0, [.. names.Select(name => new CrdtField(Encoding.UTF8.GetBytes(name), value))]),
            Context = seen is null ? default : seen.Encode(),
        };
        var level = AnyLevel();
        var operation = new FieldOperation(key, deletes ? null : names, removes, seen?.Seen);
        history.Fields.Attempt(operation);
        var result = await SendAsync(AnyNode(), write, level);
        if (result is { Failure: null })
        {
            Succeeded++;
            history.Fields.Acknowledge(operation, result, ContextOf(key, result.Context).Seen, Reached(level));
        }
        else if (result is { Failure.Outcome: Outcome.NotApplied })
        {
            history.Fields.Refuse(operation);
        }
    }

    private async Task IncrementAsync(string key)
    {
        var by = 1 + (long)_random.Next(9);
        var write = new EventualWrite
        {
            Key = Encoding.UTF8.GetBytes(key),
            Kind = EventualWriteKind.Operate,
            Operation = CrdtOperation.Increment(by),
        };
        var level = _profile.LosesDisks ? Majority : AnyLevel();
        var stamp = _profile.Repeats
            ? new IdempotencyStamp(
                string.Create(CultureInfo.InvariantCulture, $"{process.Name}.{++_puts}"),
                (UInt128)by,
                default
            )
            : null;
        var result = await SendAsync(AnyNode(), write, level, stamp);

        // Whoever does not know asks again, and now and then somebody does who knows.
        for (
            var again = 0;
            stamp is not null && again < MaxRepeats && (result is not { Failure: null } || _random.Next(4) == 0);
            again++
        )
        {
            var later = await SendAsync(AnyNode(), write, level, stamp);
            result =
                result is { Failure: null }
                || (result is not { Failure.Outcome: Outcome.NotApplied } && later is not { Failure: null })
                    ? result
                    : later;
        }

        Succeeded += result is { Failure: null } ? 1 : 0;
        if (result is not { Failure.Outcome: Outcome.NotApplied })
            history.Increment(key, by, isKnown: result is { Failure: null });
    }

    private async Task<EventualWriteResult?> SendAsync(
        string node,
        EventualWrite write,
        EventualLevel level,
        IdempotencyStamp? stamp = null
    )
    {
        var (timeout, none) = (AnyTimeout(), CancellationToken.None);
        var what = $"{write.Kind} {Encoding.UTF8.GetString(write.Key.Span)}";
        late.Keep(what, async (there, notAfter, limit) =>
        {
            var (router, again) = (there.Node.Partitions.Router, write with { NotAfter = notAfter });
            var written = await router.WriteAsync(EventualKeyspace.Name, again, level, null, limit, none);
            return (written.Failure, written.Version);
        });
        var sent = write with { NotAfter = late.DrawLimit(timeout) };
        var result = await process.CallAsync(node, what, timeout, there =>
            there.Node.Partitions.Router.WriteAsync(EventualKeyspace.Name, sent, level, stamp, timeout, none)
        );

        // A version lies above those that it replaces, which a clock that is ahead may have given.
        if (result is { IsRepeated: false } && !sent.NotAfter.IsZero)
            late.Judge(what, sent.NotAfter.Add(2 * _profile.WallOffset), result.Version);
        return result;
    }

    private static CausalContext ContextOf(string key, ReadOnlyMemory<byte> encoded) =>
        CausalContext.TryDecode(encoded, Encoding.UTF8.GetBytes(key), out var context, out var problem)
            ? context
            : throw new InvalidOperationException(problem);

    private Majorities Reached(EventualLevel level) =>
        level.Kind == EventualLevelKind.Local && history.LeavingRegions.Contains(_region)
            ? default
            : Majorities.Of(level, _region);

    private TimeSpan AnyTimeout() => TimeSpan.FromSeconds(process.Any([0.1, 0.1, 0.6, 2]));

    private string AnyNode() =>
        cluster.Names[(_region * _profile.NodesPerRegion) + _random.Next(_profile.NodesPerRegion)];

    private EventualLevel AnyLevel() =>
        _random.Next(_profile.Regions == 1 ? 6 : 10) switch
        {
            _ when _profile.Scenario == EventualScenario.Apart => EventualLevel.One,
            0 => EventualLevel.One,
            1 => EventualLevel.All,
            6 => EventualLevel.Quorum,
            > 6 => EventualLevel.Each,
            _ => Majority,
        };
}
