using System.Globalization;
using CsCheck;
using GrainDb.Engine.Time;

namespace GrainDb.Engine.Tests.Time;

public sealed class ClockComparisonProperties
{
    private static readonly DateTimeOffset Truth = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan MaxOffset = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Now = TimeSpan.FromSeconds(100);
    private const int MaxNodes = 12;

    /// <summary>
    /// A clock that is right is wrong by less than an eighth of the offset, so that two of them and their median are
    /// well within it.
    /// </summary>
    private static readonly Gen<double> Right = Gen.Double[-30, 30];

    private static readonly Gen<double> Wrong = Gen.OneOf(
        Gen.Double[2_000, 100_000_000],
        Gen.Double[-100_000_000, -2_000]
    );

    /// <summary>How long an answer took, and in which part of that time the other clock was read.</summary>
    private static readonly Gen<(double Milliseconds, double Part)> Trip = Gen.Select(
        Gen.Double[0, 800],
        Gen.Double[0, 1]
    );

    /// <summary>
    /// Whichever minority is wrong, by whatever, and however long answers take: the wrong ones are found, no other is
    /// called wrong, and the time is right.
    /// </summary>
    [Fact]
    public void A_minority_of_wrong_clocks_is_found_and_not_followed() =>
        Gen.Select(Gen.Int[1, 4], Gen.Bool)
            .SelectMany(
                (wrong, isOwnWrong) =>
                    Gen.Select(
                        Wrong.Array[wrong],
                        Right.Array[wrong + 1, wrong + 4],
                        Trip.Array[MaxNodes],
                        (off, right, trips) => (off, right, trips, isOwnWrong)
                    )
            )
            .Sample(run =>
            {
                double[] offsets = run.isOwnWrong ? [.. run.off, .. run.right] : [.. run.right, .. run.off];
                var verdict = Compare(offsets, run.trips);

                Assert.Equal(
                    Enumerable.Range(0, offsets.Length).Where(node => run.off.Contains(offsets[node])).Select(Name),
                    verdict.Off.Select(off => off.Node).Order(StringComparer.Ordinal)
                );
                Assert.All(verdict.Off, off =>
                    Assert.Equal(
                        offsets[int.Parse(off.Node, CultureInfo.InvariantCulture)],
                        off.Ahead.TotalMilliseconds,
                        tolerance: 900
                    )
                );
                Assert.NotNull(verdict.Agreed);
                var tolerance = run.isOwnWrong ? 30 + (MaxOffset.TotalMilliseconds / 2) + 900 : 31;
                Assert.Equal(0, (verdict.Agreed.Value - Truth - Now).TotalMilliseconds, tolerance);
            });

    /// <summary>Half of the clocks against the other half: nobody can say which is right.</summary>
    [Fact]
    public void Without_a_majority_nobody_is_off_and_there_is_no_time() =>
        Gen.Select(Gen.Int[1, 3], Wrong, Trip.Array[MaxNodes])
            .Sample(
                (half, off, trips) =>
                {
                    var verdict = Compare([.. Enumerable.Repeat(0.0, half), .. Enumerable.Repeat(off, half)], trips);
                    Assert.Null(verdict.Agreed);
                    Assert.Empty(verdict.Off);
                    Assert.Equal(half * 2, verdict.Offsets.Count);
                    Assert.False(verdict.LacksAnswers);
                }
            );

    [Fact]
    public void Two_right_clocks_do_not_differ_because_the_other_nodes_answer_too_slowly()
    {
        var comparison = new ClockComparison("0", MaxOffset);
        comparison.Note("1", Truth + Now, Now, Now);
        foreach (var slow in new[] { "2", "3" })
            comparison.Note(slow, Truth + Now, Now - TimeSpan.FromSeconds(2), Now);
        var verdict = comparison.Judge(Truth + Now, Now, Now, ["1", "2", "3"]);
        Assert.Equal((null, true), (verdict.Agreed, verdict.LacksAnswers));
    }

    [Fact]
    public void A_node_that_hears_nobody_any_more_has_no_majority()
    {
        var comparison = new ClockComparison("0", MaxOffset);
        comparison.Note("1", Truth + Now, Now, Now);
        comparison.Note("2", Truth + Now, Now, Now);
        Assert.NotNull(comparison.Judge(Truth + Now, Now, Now, ["1", "2"]).Agreed);
        var later = Now + ClockComparison.ReadingLifetime;
        Assert.Null(comparison.Judge(Truth + later, later, later, ["1", "2"]).Agreed);

        // They are dead by now, and this one is the cluster.
        Assert.NotNull(comparison.Judge(Truth + later, later, later, []).Agreed);
    }

    [Fact]
    public void Nodes_of_older_versions_do_not_count()
    {
        var comparison = new ClockComparison("0", MaxOffset);
        Assert.NotNull(comparison.Judge(Truth, TimeSpan.Zero, TimeSpan.Zero, ["1", "2"]).Agreed);
        comparison.Note("1", Truth.AddHours(1), TimeSpan.Zero, TimeSpan.Zero);
        Assert.Null(comparison.Judge(Truth, TimeSpan.Zero, TimeSpan.Zero, ["1", "2"]).Agreed);
        comparison.Forget("1");
        Assert.NotNull(comparison.Judge(Truth, TimeSpan.Zero, TimeSpan.Zero, ["1", "2"]).Agreed);
    }

    [Fact]
    public void A_quick_answer_stands_against_a_slow_one_and_not_against_a_jump()
    {
        var comparison = new ClockComparison("0", MaxOffset);
        comparison.Note("1", Truth + Now, Now, Now);
        var later = Now + TimeSpan.FromSeconds(1);
        comparison.Note("1", Truth + later, later, later + TimeSpan.FromSeconds(1));
        Assert.Equal(TimeSpan.Zero, OffsetOf("1", later + TimeSpan.FromSeconds(1)));

        comparison.Note("1", Truth + later + TimeSpan.FromSeconds(90), later, later + TimeSpan.FromSeconds(1));
        Assert.Equal(89.5, OffsetOf("1", later + TimeSpan.FromSeconds(1)).TotalSeconds, tolerance: 0.001);

        TimeSpan OffsetOf(string node, TimeSpan now)
        {
            var offsets = comparison.Judge(Truth + now, now, now, ["1"]).Offsets;
            return offsets.Single(offset => offset.Node == node).Ahead
                - offsets.Single(offset => offset.Node == "0").Ahead;
        }
    }

    /// <summary>
    /// On a busy machine nobody may answer for a while: a node that went by the others' old readings would hold its own
    /// right clock for wrong.
    /// </summary>
    [Fact]
    public void What_others_said_before_the_own_clock_was_set_does_not_count_against_it()
    {
        var comparison = new ClockComparison("0", MaxOffset);
        comparison.Note("1", Truth.AddSeconds(90) + Now, Now, Now);
        comparison.Note("2", Truth.AddSeconds(90) + Now, Now, Now);
        Assert.Empty(comparison.Judge(Truth.AddSeconds(90) + Now, Now, Now, ["1", "2"]).Off);

        var later = Now + TimeSpan.FromSeconds(1);
        var unheard = comparison.Judge(Truth + later, later, later, ["1", "2"]);
        Assert.Null(unheard.Agreed);
        Assert.Empty(unheard.Off);

        comparison.Note("1", Truth + later, later, later);
        Assert.Equal(Truth + later, comparison.Judge(Truth + later, later, later, ["1", "2"]).Agreed);
    }

    [Fact]
    public void An_answer_that_took_too_long_to_be_a_measure_still_says_that_a_clock_was_set()
    {
        var comparison = new ClockComparison("0", MaxOffset);
        comparison.Note("1", Truth.AddSeconds(90) + Now, Now, Now);
        comparison.Note("2", Truth.AddSeconds(90) + Now, Now, Now);
        Assert.Equal("0", Assert.Single(comparison.Judge(Truth + Now, Now, Now, ["1", "2"]).Off).Node);

        var later = Now + TimeSpan.FromSeconds(2);
        comparison.Note("1", Truth + later, Now, later);
        comparison.Note("2", Truth + later, Now, later);
        var refuted = comparison.Judge(Truth + later, later, later, ["1", "2"]);
        Assert.Null(refuted.Agreed);
        Assert.Empty(refuted.Off);
    }

    private static string Name(int node) => $"{node:00}";

    private static ClockVerdict Compare(double[] offsets, (double Milliseconds, double Part)[] trips)
    {
        var comparison = new ClockComparison(Name(0), MaxOffset);
        for (var node = 1; node < offsets.Length; node++)
        {
            var (asked, took) = (
                Now - TimeSpan.FromMilliseconds(trips[node].Milliseconds),
                TimeSpan.FromMilliseconds(trips[node].Milliseconds)
            );
            comparison.Note(
                Name(node),
                Truth + asked + (took * trips[node].Part) + TimeSpan.FromMilliseconds(offsets[node]),
                asked,
                Now
            );
        }

        return comparison.Judge(
            Truth + Now + TimeSpan.FromMilliseconds(offsets[0]),
            Now,
            Now,
            [.. Enumerable.Range(1, offsets.Length - 1).Select(Name)]
        );
    }
}
