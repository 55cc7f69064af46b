using System.Globalization;
using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Transcripts;

/// <summary>Messages and records of ranges in the words of the protocol pages.</summary>
internal sealed class RangeWords(SimulatedCluster cluster, Transcript transcript)
{
    private readonly List<TransactionId> _transactions = [];

    /// <summary>
    /// A message with the fields that matter; null for one that is left out: a heartbeat and its answer.
    /// </summary>
    public string? Of(object? message, object? request) =>
        message switch
        {
            PromiseRequest promise => $"PromiseRequest: epoch {promise.Epoch}{(promise.IsTrial ? ", a trial" : "")}",
            PromiseAnswer { Outcome: PromiseOutcome.Granted, LastLsn.Value: 0 } => "Granted: log is empty",
            PromiseAnswer { Outcome: PromiseOutcome.Granted } granted =>
                $"Granted: log ends with {granted.LastLsn} of epoch {granted.LastEpoch}",
            PromiseAnswer { Outcome: PromiseOutcome.HigherEpoch } refused =>
                $"HigherEpoch: promised epoch {refused.PromisedEpoch}",
            PromiseAnswer { LeaseRemaining.Ticks: > 0 } refused =>
                $"{refused.Outcome}: for {Milliseconds(refused.LeaseRemaining)} more",
            PromiseAnswer refused => $"{refused.Outcome}",
            AppendRequest { Records.IsEmpty: true } => null,
            AppendRequest append => $"AppendRequest: epoch {append.Epoch}, {Records(append.Records)}",
            AppendAnswer { Outcome: AppendOutcome.Accepted } when request is AppendRequest { Records.IsEmpty: true } =>
                null,
            AppendAnswer { Outcome: AppendOutcome.Accepted } accepted =>
                $"Accepted: durable up to {accepted.DurableLsn}",
            AppendAnswer { Outcome: AppendOutcome.Refused } refused =>
                $"Refused: promised epoch {refused.PromisedEpoch}",
            AppendAnswer { Outcome: AppendOutcome.Gap or AppendOutcome.Conflict } lacking =>
                $"{lacking.Outcome}: needs record {lacking.NextLsn}",
            AppendAnswer { Outcome: AppendOutcome.Unable } unable => $"Unable: {unable.Detail}",
            AppendAnswer refused => $"{refused.Outcome}",
            FetchRequest fetch => $"FetchRequest: epoch {fetch.Epoch}, from record {fetch.From}",
            FetchAnswer { IsServed: true } fetched => $"Served: {Records(fetched.Records)}",
            FetchAnswer => "Refused",
            SnapshotChunk chunk =>
                $"SnapshotChunk: state up to record {chunk.Lsn}, block {chunk.Index + 1} of {chunk.Count}",
            SnapshotAnswer { Outcome: AppendOutcome.Accepted } answer
                when answer.NextIndex == (request as SnapshotChunk)?.Count => "Accepted: complete",
            SnapshotAnswer answer => $"{answer.Outcome}: needs block {answer.NextIndex + 1}",
            ReleaseNotice release => $"ReleaseNotice: epoch {release.Epoch}",
            RangeMessage asked => $"range {cluster.Data.RangeOf(asked.Range).Name}: {Of(asked.Content, null)}",
            CallAnswer answer => Of(answer.Result, (request as RangeMessage)?.Content),
            RangeWrite write => $"write {Writes(write.Writes)}",
            WriteResult { Failure: null } written => $"written, version {transcript.Text(written.Version)}",
            WriteResult { Failure: { } failure } => Of(failure),
            RangeRead read => $"read {Text(read.Key)}",
            ReadResult { Failure: null, Found: true } found =>
                $"{Text(found.Value)}, version {transcript.Text(found.Version)}",
            ReadResult { Failure: null } => "absent",
            ReadResult { Failure: { } failure } => Of(failure),
            TransactRequest transact =>
                $"write {string.Join(" and ", transact.Writes.Select(write => Writes([write.Write])))} "
                    + "in one transaction",
            TransactResult { Failure: null } done => $"committed {transcript.Text(done.CommitTimestamp)}",
            TransactResult { Failure: { } failure } => Of(failure),
            RangePrepare prepare => $"Prepare {Name(prepare.Work.Transaction)}, {Writes(prepare.Work.Writes)}",
            PrepareResult { Failure: null } prepared => $"prepared {transcript.Text(prepared.PrepareTimestamp)}",
            PrepareResult { Failure: { } failure } => Of(failure),
            RangeCommit commit => $"Commit {Name(commit.Work.Transaction)}, {Writes(commit.Work.Writes)}, "
                + $"above {transcript.Text(commit.After)}",
            RangeCommitResult { Failure: null } committed => $"committed {transcript.Text(committed.CommitTimestamp)}",
            RangeCommitResult { Failure: { } failure } => Of(failure),
            RangeDecide decide =>
                $"Decide {Name(decide.Transaction)}{(decide.Aborts ? ": abort it unless it committed" : "")}",
            RangeDecision { Failure: null } decision => decision.Outcome is { } outcome
                ? Outcome(outcome)
                : "undecided",
            RangeDecision { Failure: { } failure } => Of(failure),
            Resolution[] resolutions => $"Resolve {Resolutions(resolutions)}",
            null when request is Resolution[] => "durable",
            _ => throw new NotSupportedException($"no words for {message}"),
        };

    /// <summary>A record and what it does.</summary>
    public string Of(in WalRecord record)
    {
        var content = record.Type switch
        {
            RangeRecordType.LeaderStart => $"epoch {record.Epoch} begins",
            RangeRecordType.Write => Entries(RangeWriteCodec.Decode(record.Payload)),
            RangeRecordType.Configuration => Of(RangeReplica.ConfigurationOf(record.Type, record.Payload.Span)!),
            RangeRecordType.Prepare when PrepareCodec.Decode(record.Payload, record.Timestamp) is var prepared =>
                $"prepare {Name(prepared.Id)}: "
                    + string.Join(
                        ", ",
                        prepared.Writes.Select(write => Entry(write.Key, write.IsTombstone, write.Stored))
                    ),
            RangeRecordType.Commit when CommitCodec.Decode(record.Payload) is var (head, writes) =>
                $"commit {Name(head.Transaction)}: {Entries(writes)}",
            RangeRecordType.Resolve => Resolutions(ResolveCodec.Decode(record.Payload)),
            _ => throw new NotSupportedException($"no words for records of type {record.Type}"),
        };
        return $"{record.Lsn} ({content})";
    }

    private static string Of(Failure failure) =>
        failure.Outcome == Interfaces.Errors.Outcome.Unknown ? "outcome unknown" : $"refused: {failure.Code}";

    private static string Of(RangeConfiguration configuration) =>
        configuration.IsJoint
            ? $"voters {Nodes(configuration.Outgoing)} and {Nodes(configuration.Voters)}"
            : $"voters {Nodes(configuration.Voters)}";

    private static string Nodes(ReplicaDescriptor[] replicas) =>
        $"[{string.Join(' ', replicas.Select(replica => replica.Node))}]";

    private static string Milliseconds(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:F0} ms");

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static string Writes(KeyWrite[] writes) =>
        string.Join(
            ", ",
            writes.Select(write =>
                write.Kind == WriteKind.Put ? $"{Text(write.Key)}={Text(write.Value)}" : $"{Text(write.Key)} deleted"
            )
        );

    private static string Entries(IEnumerable<RangeWriteCodec.Entry> entries) =>
        string.Join(", ", entries.Select(entry => Entry(entry.Key, entry.IsTombstone, entry.Stored)));

    private static string Entry(ReadOnlyMemory<byte> key, bool isTombstone, ReadOnlyMemory<byte> stored) =>
        isTombstone ? $"{Text(key)} deleted" : $"{Text(key)}={Text(StoredValue.Read(stored).Value)}";

    private string Records(ReadOnlyMemory<byte> encoded)
    {
        var records = new List<string>();
        while (encoded.Length > 0 && WalRecordCodec.TryDecode(encoded, out var record, out var bytes, out _))
        {
            records.Add(Of(record));
            encoded = encoded[bytes..];
        }

        return $"record{(records.Count > 1 ? "s" : "")} {string.Join(", ", records)}";
    }

    private string Resolutions(Resolution[] resolutions) =>
        string.Join(
            ", ",
            resolutions.Select(resolution =>
                $"{Name(resolution.Transaction)} "
                + $"{(resolution.IsSettled ? "settled" : Outcome(resolution.CommitTimestamp))}"
            )
        );

    private string Outcome(Timestamp commit) => commit.IsZero ? "aborted" : $"committed {transcript.Text(commit)}";

    /// <summary>Transactions are numbered as they appear.</summary>
    private string Name(TransactionId transaction)
    {
        if (!_transactions.Contains(transaction))
            _transactions.Add(transaction);
        return $"T{_transactions.IndexOf(transaction) + 1}";
    }
}
