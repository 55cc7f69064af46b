using System.Text;
using System.Text.Json;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Sagas;

/// <summary>The restore of a stuck saga that has moved to a version in which that step has another name.</summary>
public sealed class RestoredSagasTests
{
    private const string ContentType = "application/json";

    [Theory]
    [InlineData(2, 1, "pay", true, 3)]
    [InlineData(3, 2, "charge", false, 4)]
    [InlineData(4, 2, "charge", false, 5)]
    public void A_restored_saga_is_paused_on_the_version_that_it_had_at_that_moment(
        int second,
        int version,
        string step,
        bool isStuck,
        int rows
    )
    {
        var input = JsonElement.Parse("{}");
        SagaEvent[] log =
        [
            new SagaEvent.Started(At(1), "s", "order", 1, input),
            new SagaEvent.Stuck(At(2), "pay", "its input is invalid"),
            new SagaEvent.Moved(At(3), 2, "ada", "corrected"),
            new SagaEvent.StepScheduled(At(4), "charge", input),
        ];
        MvccRow[] snapshot =
        [
            .. log.Select((row, i) => Row(SagaKeys.Row("s", i), SagaJson.Encode(row), row.At)),
            Definition(1, "pay", At(0)),
            Definition(2, "charge", At(3)),
        ];
        var sagas = new RestoredSagas(Timestamp.FromTime(At(second)), Timestamp.FromTime(At(9)));

        sagas.NoteDefinitions(snapshot);
        var restored = sagas.Rewind([snapshot]).SelectMany(block => block).ToList();

        var key = SagaKeys.Index("s", hasEnded: false);
        var stored = Assert.Single(restored, row => row.Key.Span.SequenceEqual(key));
        var entry = SagaIndexRow.Decode(StoredValue.Read(stored.Version.Value).Value.Span);
        Assert.Equal(
            (version, step, isStuck, true),
            (entry.Version, entry.Step, entry.Status == SagaStatus.StuckForward, entry.IsPaused)
        );
        Assert.Equal(rows, restored.Count(row => row.Key.Span.StartsWith(SagaKeys.Log("s"))));
    }

    private static DateTimeOffset At(int second) => new(2026, 1, 1, 0, 0, second, TimeSpan.Zero);

    private static MvccRow Definition(int version, string step, DateTimeOffset at)
    {
        var json = $$"""{"steps":[{"name":"{{step}}","service":"s","action":"do","compensation":"undo"}],"format":2}""";
        return Row(SagaKeys.Definition("order", version), Encoding.UTF8.GetBytes(json), at);
    }

    private static MvccRow Row(byte[] key, byte[] json, DateTimeOffset at)
    {
        var stored = new byte[StoredValue.HeaderLength(ContentType) + json.Length];
        json.CopyTo(stored, StoredValue.WriteHeader(ContentType, stored));
        return new(key, new(Timestamp.FromTime(at), IsTombstone: false, Timestamp.Zero, stored));
    }
}
