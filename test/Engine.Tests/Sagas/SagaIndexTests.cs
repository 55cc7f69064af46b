using System.Text;
using CsCheck;
using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Tests.Sagas;

public sealed class SagaIndexTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddDays(1);

    private static readonly SagaIndexRow Running = new(
        "s",
        "d",
        1,
        SagaStatus.Running,
        false,
        "a",
        null,
        Now,
        Now,
        Now
    );

    private static readonly SagaDefinition Definition = SagaDefinitionJson.Read(
        "made",
        1,
        """
        {"steps":[
          {"name":"a","service":"made","action":"do","compensation":"undo","retry":{"forwardAttempts":3}},
          {"name":"b","service":"made","action":"do","compensation":"undo","kind":"pivot"},
          {"name":"c","service":"made","action":"do","kind":"retriable","retry":{"forwardAttempts":2}}],
         "deadline":"1h"}
        """u8,
        out _
    )!;

    [Fact]
    public void After_each_batch_the_rows_are_those_of_the_entry_and_its_status_finds_its_group() =>
        Gen.Int.Sample(
            seed =>
            {
                var run = new SagaRun(Definition, seed);
                run.ToTheEnd();
                var random = new Random(seed);
                var stored = new HashSet<string>(StringComparer.Ordinal);
                SagaIndexRow? before = null;
                for (var rows = 1; rows <= run.Rows.Count; rows += random.Next(1, 4))
                {
                    var entry = SagaIndexRow.Of(SagaState.Of(Definition, run.Rows.Take(rows)));
                    foreach (var (key, value) in SagaIndex.Changes(before, entry))
                        _ = value.IsEmpty ? stored.Remove(Text(key)) : stored.Add(Text(key));
                    before = entry;

                    var expected = SagaIndex.KeysOf(entry).Append(SagaKeys.Index(entry.Id, entry.HasEnded)).ToList();
                    if (entry.HasEnded)
                        expected.Add(SagaKeys.Over(entry.Id, entry.UpdatedAt));
                    Assert.Equal(expected.Select(Text).ToHashSet(StringComparer.Ordinal), stored);
                    Assert.Contains(SagaIndex.GroupOf(entry), SagaIndex.GroupsWith(entry.Status));
                }
            },
            iter: Effort.Of(100, 1000)
        );

    [Fact]
    public void A_saga_that_runs_straight_through_changes_its_list_only_at_its_start_and_its_end()
    {
        var later = Running with { Step = "b", UpdatedAt = Now.AddSeconds(1), Due = Now.AddSeconds(1) };
        var ended = later with { Status = SagaStatus.Completed, Due = null };

        Assert.Equal(["put live", "put list"], Changes(null, Running));
        Assert.Equal(["put live"], Changes(Running, later));
        Assert.Equal(["put ended", "put list", "put over", "delete list", "delete live"], Changes(later, ended));
    }

    /// <summary>The restore has cleared the stored due time, but the state before the batch still has it.</summary>
    [Theory]
    [InlineData(0, "put list")]
    [InlineData(60, "put due")]
    public void A_restored_saga_that_is_resumed_gets_the_row_that_wakes_it(int dueInSeconds, string row)
    {
        var resumed = Running with { Due = Now.AddSeconds(dueInSeconds) };

        Assert.Contains(row, Changes(resumed with { IsPaused = true }, resumed), StringComparer.Ordinal);
    }

    [Theory]
    [InlineData(20, 18, false)]
    [InlineData(19, 18, true)]
    [InlineData(18, 18, true)]
    [InlineData(17, 18, false)] // the round before has woken it
    [InlineData(-1, 18, false)]
    [InlineData(-2, 18, true)]
    [InlineData(17, null, true)]
    [InlineData(20, null, false)]
    public void A_round_wakes_a_saga_once_ahead_of_its_time_and_again_when_it_is_overdue(
        int due,
        int? wokenUntil,
        bool isWoken
    )
    {
        var window = new SagaWakeWindow(Now, wokenUntil is { } seconds ? Now.AddSeconds(seconds) : null);

        Assert.Equal(isWoken, window.Contains(Now.AddSeconds(due)));
    }

    private static string Text(byte[] key) => Encoding.UTF8.GetString(key);

    private static List<string> Changes(SagaIndexRow? before, SagaIndexRow after) =>
        SagaIndex
            .Changes(before, after)
            .ConvertAll(change => $"{(change.Value.IsEmpty ? "delete" : "put")} {Text(change.Key).Split('/')[1]}");
}
