using System.Globalization;
using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Histories;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Clients;

/// <summary>
/// An adversary of leaders, with single keys. It calls them directly, as nodes with old views and slow sockets could:
/// at former leaders, with old generations, and with attempts that arrive after their repetitions.
/// </summary>
internal sealed class SimulatedClient
{
    private const int MaxAttempts = 6;
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(800);
    private static readonly TimeSpan LatestRepetition = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(30);

    private static readonly WriteResult NoAnswer = WriteResult.Failed(
        Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer")
    );

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly NodeClock _clock;
    private readonly Random _random;
    private readonly Dictionary<string, SeenState> _seen = [];
    private readonly List<Timestamp> _snapshots = [];
    private readonly bool _staysWhereAnswered;
    private readonly Dictionary<SimulatedRange, Machine?> _answered = [];
    private KeyspaceMap _map;
    private Timestamp _session;
    private int _values;
    private WriteId _lastId;

    public SimulatedClient(SimulatedCluster cluster, int number)
    {
        _cluster = cluster;
        _map = cluster.Data.Map;
        var name = $"client{number}";
        _random = cluster.World.NewRandom(name);
        _process = new SimulatedProcess(cluster.World, name, _random);
        _clock = new NodeClock(_process, new(), _random);
        _lastId = new WriteId(Timestamp.Zero, (ulong)number);
        _staysWhereAnswered = number % 2 == 0;
        cluster.Network.Attach(_process);
        _process.Start(WorkAsync);
    }

    /// <summary>Whether it has its last answer.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Operations that succeeded.</summary>
    public int Succeeded { get; private set; }

    /// <summary>Attempts of writes that were refused for lack of memory.</summary>
    public int RefusedForMemory { get; private set; }

    private async Task WorkAsync()
    {
        while (_cluster.AreClientsWorking)
        {
            await Task.Delay(_cluster.Profile.ThinkTime * (2 * _random.NextDouble()), _clock);
            var area = _cluster.Data.Areas is [var only]
                ? only
                : _cluster.Data.Areas[_random.Next(_cluster.Data.Areas.Count)];
            var key = area.Key(_random.Next(_cluster.Profile.Keys));
            await (_random.NextDouble() < _cluster.Profile.ReadShare ? ReadAsync(key) : WriteAsync(key));
        }

        IsDone = true;
    }

    private Task ReadAsync(string key) =>
        _random.Next(4) switch
        {
            0 => ReadAsync(key, atLeader: true, asOf: Snapshot()),
            1 => ReadAsync(key, atLeader: false, asOf: _random.Next(2) == 0 ? Snapshot() : default),
            _ => ReadAsync(key, atLeader: true, asOf: default),
        };

    private Task WriteAsync(string key) =>
        _random.Next(10) switch
        {
            < 5 => WriteAsync(key, OperationKind.Put, default),
            < 8 => WriteAsync(key, OperationKind.Put, Swap(key)),
            8 => WriteAsync(key, OperationKind.Put, new WriteCondition(ConditionKind.NotExists, default)),
            _ when _cluster.Profile.HasTransactions => RepeatedWriteAsync(key),
            _ => WriteAsync(key, OperationKind.Delete, _random.Next(2) == 0 ? Swap(key) : default),
        };

    private WriteCondition Swap(string key) =>
        _seen.TryGetValue(key, out var seen) && !seen.IsAbsent
            ? new(ConditionKind.VersionEquals, seen.Version)
            : new(ConditionKind.NotExists, default);

    /// <summary>A snapshot that was read before, to be read again.</summary>
    private Timestamp Snapshot() => _snapshots.Count == 0 ? default : _snapshots[_random.Next(_snapshots.Count)];

    private async Task WriteAsync(string key, OperationKind kind, WriteCondition condition)
    {
        var value =
            kind != OperationKind.Put ? null
            : _cluster.Profile.HasTransactions ? _cluster.Data.Recorder.NextValue()
            : string.Create(CultureInfo.InvariantCulture, $"{_process.Name}-{++_values}");
        var operation = _cluster.Data.History.Invoke(
            new Operation
            {
                Client = _process.Name,
                Key = key,
                Kind = kind,
                Condition = condition,
                Value = value,
                Invoked = _cluster.World.Now,
            }
        );
        var write = new KeyWrite(
            Encoding.UTF8.GetBytes(key),
            kind == OperationKind.Put ? WriteKind.Put : WriteKind.Delete,
            value is null ? default(ReadOnlyMemory<byte>) : Encoding.UTF8.GetBytes(value),
            "",
            condition,
            null
        );
        var request = new RangeWrite([write], Generation: 0)
        {
            Level = _random.Next(10) == 0 ? WriteLevel.All : WriteLevel.Quorum,
            Patience = TimeSpan.FromMilliseconds(300),
        };
        var attempts = new WriteAttempts(_random.Next(4) == 0 ? WriteId.None : NewId(), HasKey: false);
        for (var attempt = 1; ; attempt++)
        {
            var (range, descriptor) = At(write.Key.Span);
            var node = Route(range, attempt);
            var sent = request with
            {
                Generation = descriptor.Generation,
                Id = attempts.Id,
                IsRepetition = attempts.IsRepetition,
            };
            var answer =
                !sent.Id.IsNone && _random.Next(12) == 0
                    ? await GiveUpAsync(sent, range, node, $"{operation} given up")
                    : await CallAsync(range, node, $"{operation}{(sent.IsRepetition ? " again" : "")}", leader =>
                        leader.WriteAsync(sent)
                    );
            _answered[range] = answer is { Failure: null } ? node : null;
            RefusedForMemory += answer is { Failure.Code: ErrorCode.MemoryFull } ? 1 : 0;
            LookAgain(answer?.Failure);
            if (attempts.Settle(answer ?? NoAnswer, out attempts) is not { } result)
            {
                if (attempt >= MaxAttempts)
                    return; // nobody knows
                await Task.Delay(RetryPause * attempt, _clock);
                continue;
            }

            switch (result.Failure)
            {
                case null:
                    _session = Timestamp.Later(_session, result.Version);
                    _seen[key] = kind == OperationKind.Put ? new(value, result.Version) : SeenState.Absent;
                    Return(
                        operation with
                        {
                            Outcome = OperationOutcome.Ok,
                            Version = result.Version,
                            Existed = result.Existed,
                            AnsweredBy = node.Name,
                        }
                    );
                    if (kind == OperationKind.Put && !sent.Id.IsNone && _random.Next(6) == 0)
                        _process.Start(() => RepeatLaterAsync(sent with { IsRepetition = true }, result.Version));
                    return;
                case { Code: ErrorCode.VersionMismatch } mismatch:
                    _seen[key] = new(null, mismatch.CurrentVersion);
                    Return(
                        operation with
                        {
                            Outcome = OperationOutcome.Mismatch,
                            Seen = new(null, mismatch.CurrentVersion),
                            AnsweredBy = node.Name,
                        }
                    );
                    return;
                case { Outcome: Outcome.Unknown }:
                    return;
                case { Retryable: true } when attempt < MaxAttempts:
                    await Task.Delay(RetryPause * attempt, _clock);
                    break;
                default:
                    Return(operation with { Outcome = OperationOutcome.NotApplied, AnsweredBy = node.Name });
                    return;
            }
        }
    }

    /// <summary>An id from a clock that is right; now and then from one that is an hour ahead.</summary>
    private WriteId NewId()
    {
        var now = Timestamp.FromParts((NodeClock.Beginning + _cluster.World.Elapsed).ToUnixTimeMilliseconds(), 0);
        _lastId = _lastId with { Issued = Timestamp.Later(now, _lastId.Issued.Next) };
        return _random.Next(50) == 0 ? _lastId with { Issued = _lastId.Issued.Add(TimeSpan.FromHours(1)) } : _lastId;
    }

    /// <summary>
    /// Gives an attempt up, as a node does when its leader is silent. Either it arrives at once, and only its answer is
    /// missed. Or it lies in a socket for a while, and then reaches whoever leads, perhaps after its repetition.
    /// </summary>
    private async Task<WriteResult?> GiveUpAsync(RangeWrite request, SimulatedRange range, Machine node, string what)
    {
        var isLate = _random.Next(2) == 0;
        _process.Start(async () =>
        {
            if (isLate)
                await Task.Delay(LatestRepetition * Math.Pow(_random.NextDouble(), 3), _clock);
            await CallAsync(range, isLate ? Route(range, attempt: 2) : node, what, leader =>
                leader.WriteAsync(request)
            );
        });
        await Task.Delay(CallTimeout * Math.Pow(_random.NextDouble(), 3), _clock);
        return null;
    }

    /// <summary>A write that is sent again, under one idempotency key, until somebody says what became of it.</summary>
    private async Task RepeatedWriteAsync(string key)
    {
        var value = _cluster.Data.Recorder.NextValue();
        var operation = _cluster.Data.History.Invoke(
            new Operation
            {
                Client = _process.Name,
                Key = key,
                Kind = OperationKind.Put,
                Value = value,
                Invoked = _cluster.World.Now,
            }
        );
        var write = new KeyWrite(
            Encoding.UTF8.GetBytes(key),
            WriteKind.Put,
            Encoding.UTF8.GetBytes(value),
            "",
            default,
            null
        );
        var isTight = _cluster.Profile.Idempotency.IsTight;
        var stamp = _cluster.Data.Recorder.NewStamp();
        if (isTight)
            stamp = stamp with { Answer = new byte[_random.Next(200)], Scope = (uint)_random.Next(3) };
        var request = new RangeWrite([write], Generation: 0) { Idempotency = stamp };
        for (var attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            var (range, descriptor) = At(write.Key.Span);
            var node = Route(range, attempt);
            var result = await CallAsync(range, node, $"{operation} once", leader =>
                leader.WriteAsync(request with { Generation = descriptor.Generation })
            );
            LookAgain(result?.Failure);
            if (result is { Failure: null })
            {
                Return(
                    operation with
                    {
                        Outcome = OperationOutcome.Ok,
                        Version = result.Version,
                        Existed = result.Existed,
                        AnsweredBy = node.Name,
                    }
                );
                if (_cluster.Profile.HasSplits || isTight)
                    _process.Start(() => RepeatLaterAsync(request, result.Version));
                return;
            }

            await Task.Delay(RetryPause * attempt, _clock);
        }
    }

    /// <summary>
    /// Sends a request that was carried out again after a while, when its key may be in another range or its leader has
    /// only a checkpoint, until it is answered.
    /// </summary>
    private async Task RepeatLaterAsync(RangeWrite request, Timestamp written)
    {
        WriteResult? result;
        do
        {
            await Task.Delay(LatestRepetition * _random.NextDouble(), _clock);
            var (range, descriptor) = At(request.Writes[0].Key.Span);
            result = await CallAsync(range, Route(range, attempt: 1), "repetition", leader =>
                leader.WriteAsync(request with { Generation = descriptor.Generation })
            );
            LookAgain(result?.Failure);
        } while (
            result is not ({ Failure: null or { Outcome: Outcome.Applied } } or { IsIdUnusable: true }) && !IsDone
        );
        if (result is { Failure: null } && result.Version != written)
            _cluster.World.Fail(
                $"a request that was carried out at {written} was carried out again at {result.Version}"
            );
    }

    private async Task ReadAsync(string key, bool atLeader, Timestamp asOf)
    {
        var isStale = !atLeader || !asOf.IsZero;
        var operation = _cluster.Data.History.Invoke(
            new Operation
            {
                Client = _process.Name,
                Key = key,
                Kind = OperationKind.Read,
                IsStaleRead = isStale,
                Invoked = _cluster.World.Now,
            }
        );
        var read = new RangeRead(Encoding.UTF8.GetBytes(key), asOf, Generation: 0)
        {
            Consistency = atLeader
                ? default
                : new ReadConsistency(
                    _random.Next(2) == 0 ? ReadLevel.Session : ReadLevel.Eventual,
                    default,
                    _session,
                    LocalOnly: true
                ),
        };
        for (var attempt = 1; ; attempt++)
        {
            var (range, descriptor) = At(read.Key.Span);
            var request = read with { Generation = descriptor.Generation };
            var node = atLeader ? Route(range, attempt) : _cluster.Machines[_random.Next(_cluster.Machines.Length)];
            var result = atLeader
                ? await CallAsync(range, node, $"{operation}", leader => leader.ReadAsync(request))
                : await _cluster.Network.CallAsync(
                    _process,
                    node.Name,
                    $"{operation}",
                    () => node.Program.Node.Reads.ReadAsync(range.Id, request),
                    CallTimeout,
                    mayRepeat: false
                );
            if (atLeader)
                _answered[range] = result is { Failure: null } ? node : null;
            LookAgain(result?.Failure);
            if (result is { Failure: null })
            {
                var seen = result.Found
                    ? new SeenState(Encoding.UTF8.GetString(result.Value.Span), result.Version)
                    : SeenState.Absent;
                if (
                    request.Consistency.Level == ReadLevel.Session
                    && !atLeader
                    && asOf.IsZero
                    && result.ReadTimestamp < _session
                )
                    _cluster.World.Fail(
                        $"a session that has seen {_session} was served at {result.ReadTimestamp}: {operation}"
                    );
                if (!isStale)
                    _seen[key] = seen;
                _session = Timestamp.Later(_session, result.Version);
                _snapshots.Add(result.ReadTimestamp);
                Return(
                    operation with
                    {
                        Outcome = OperationOutcome.Ok,
                        Seen = seen,
                        ReadAt = result.ReadTimestamp,
                        AnsweredBy = node.Name,
                    }
                );
                return;
            }

            if (attempt == MaxAttempts || !atLeader || result?.Failure is { Retryable: false })
                return;
            await Task.Delay(RetryPause * attempt, _clock);
        }
    }

    /// <summary>
    /// After a refusal that may come from an old view of the ranges it takes a newer one, sooner or later.
    /// </summary>
    private void LookAgain(Failure? failure)
    {
        if (failure is { Code: ErrorCode.RangeMoved } && _map != _cluster.Data.Map && _random.Next(3) != 0)
            _map = _cluster.Data.Map;
    }

    /// <summary>Where it was answered last; then where a leader was placed; then anywhere.</summary>
    private Machine Route(SimulatedRange range, int attempt)
    {
        if (
            attempt == 1
            && _staysWhereAnswered
            && _answered.GetValueOrDefault(range) is { } last
            && _random.Next(8) != 0
        )
            return last;
        return attempt <= 3 && range.Director.Placed is { } placed && _random.Next(8) != 0
            ? placed
            : _cluster.Machines[_random.Next(_cluster.Machines.Length)];
    }

    private Task<TResult?> CallAsync<TResult>(
        SimulatedRange range,
        Machine node,
        string what,
        Func<RangeLeader, ValueTask<TResult>> call
    )
        where TResult : class, IFailable<TResult> =>
        _cluster.Network.CallAsync(
            _process,
            node.Name,
            _cluster.World.Trace.IsOn ? what : "",
            () =>
                node.LeaderOf(range.Id) is { } leader
                    ? call(leader)
                    : new(TResult.Failed(Failure.NotApplied(ErrorCode.Unavailable, "no leader here"))),
            CallTimeout,
            mayRepeat: false
        );

    private (SimulatedRange Range, RangeDescriptor Known) At(ReadOnlySpan<byte> key) =>
        (_cluster.Data.RangeOf(_map.Find(key).Id), _map.Find(key));

    private void Return(Operation operation)
    {
        if (operation.Outcome == OperationOutcome.Ok)
            Succeeded++;
        _cluster.Data.History.Return(operation with { Returned = _cluster.World.Now });
    }
}
