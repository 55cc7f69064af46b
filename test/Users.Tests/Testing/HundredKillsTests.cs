using System.Diagnostics;
using Shop.Tests;

namespace GrainDb.Testing.Tests;

/// <summary>It prints its times and asserts none, because a busy machine is slow.</summary>
public sealed class HundredKillsTests
{
    private const int Runs = 100;

    [LongFact]
    public async Task The_example_that_kills_a_node_passes_a_hundred_times_in_a_row()
    {
        var seconds = new List<double>();
        while (seconds.Count < Runs)
        {
            var clock = Stopwatch.StartNew();
            await new BasketTests().A_basket_survives_the_death_of_a_node();
            seconds.Add(clock.Elapsed.TotalSeconds);
        }

        Console.WriteLine(
            $"{Runs} runs: first {seconds[0]:0.0} s, median {seconds.Order().ElementAt(Runs / 2):0.0} s, "
                + $"longest {seconds.Max():0.0} s; {seconds.Count(took => took >= 5)} took 5 s or more"
        );
    }
}
