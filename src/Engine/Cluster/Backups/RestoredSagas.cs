using System.Globalization;
using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Turns a snapshot of <c>system.sagas</c> into its rows at an earlier moment. That keyspace keeps hardly any history,
/// and needs none: only the index ever changes, and the logs determine it. This class computes the entries of live
/// sagas, and leaves out the rows of <see cref="SagaIndex"/> with their mark, so that the leaders add them again. Each
/// live saga also gets a row that pauses it, because its services may have gone on since.
/// </summary>
/// <param name="at">The moment.</param>
/// <param name="now">The version of the added rows.</param>
internal sealed class RestoredSagas(Timestamp at, Timestamp now)
{
    private const string ContentType = "application/json";

    private readonly Dictionary<(string Name, int Version), SagaDefinition> _definitions = [];

    // The log that is being read.
    private readonly List<SagaEvent> _log = [];

    /// <summary>
    /// Notes the definitions among rows. All rows must pass here first, because most logs sort before the definitions.
    /// </summary>
    public void NoteDefinitions(IEnumerable<MvccRow> rows)
    {
        foreach (var row in rows)
        {
            if (Segments(row) is not ["definition", var name, var digits])
                continue;
            var version = int.Parse(digits, CultureInfo.InvariantCulture);
            if (
                SagaDefinitionJson.Read(name, version, StoredValue.Read(row.Version.Value).Value.Span, out _) is
                { } definition
            )
                _definitions[(name, version)] = definition;
        }
    }

    /// <summary>Returns the rows to restore, block by block.</summary>
    /// <param name="blocks">The snapshot, in the order of its keys.</param>
    public IEnumerable<IReadOnlyList<MvccRow>> Rewind(IEnumerable<IReadOnlyList<MvccRow>> blocks)
    {
        foreach (var block in blocks)
        {
            var rows = new List<MvccRow>();
            foreach (var row in block)
                Take(row, rows);
            yield return rows;
        }

        yield return EndLog();
    }

    private void Take(MvccRow row, List<MvccRow> into)
    {
        var segments = Segments(row);

        // All definitions stay, and so must their actions: no action can become transactional once one names it.
        var isDeclaration = segments is ["definition" or "service", ..];
        if (!isDeclaration && (SagaKeys.IsDerived(row.Key.Span) || row.Version.Timestamp > at))
            return;
        into.Add(row);
        if (segments is not [_, "log", _, _])
            return;
        if (SagaKeys.SequenceOf(row.Key.Span) == 0)
            into.AddRange(EndLog());
        _log.Add(SagaJson.Decode(StoredValue.Read(row.Version.Value).Value.Span));
    }

    private List<MvccRow> EndLog()
    {
        var added = new List<MvccRow>();
        if (
            _log is [SagaEvent.Started started, ..]
            && _log[^1] is not (SagaEvent.Ended or SagaEvent.Operator { Action: SagaOperatorAction.Close })
        )
        {
            var version = _log.OfType<SagaEvent.Moved>().LastOrDefault()?.Version ?? started.Version;
            var definition = _definitions.GetValueOrDefault((started.Definition, version))
                ?? throw new InvalidDataException(
                    $"saga {started.Id} has a definition that this version of the program cannot read"
                );
            var state = SagaState.Of(definition, _log);
            if (!state.IsPaused)
            {
                var pause = new SagaEvent.Operator(
                    now.ToTime(),
                    SagaOperatorAction.Pause,
                    null,
                    "restore",
                    "restored from a backup; check its services, then resume it",
                    default
                );
                added.Add(Row(SagaKeys.Row(state.Id, _log.Count), SagaJson.Encode(pause)));
                state = state.Apply(pause);
            }

            // Not due, so the supervisor leaves it alone, also after its deadline.
            added.Add(
                Row(SagaKeys.Index(state.Id, hasEnded: false), (SagaIndexRow.Of(state) with { Due = null }).Encode())
            );
        }

        _log.Clear();
        return added;
    }

    private MvccRow Row(byte[] key, byte[] json)
    {
        var stored = new byte[StoredValue.HeaderLength(ContentType) + json.Length];
        json.CopyTo(stored, StoredValue.WriteHeader(ContentType, stored));
        return new(key, new(now, IsTombstone: false, Timestamp.Zero, stored));
    }

    private static string[] Segments(MvccRow row) => Encoding.UTF8.GetString(row.Key.Span).Split('/');
}
