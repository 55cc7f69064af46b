using System.Diagnostics;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>A process has one time zone, so this starts the test program again for each.</summary>
[OnlyInCi]
public sealed class TimeZoneTests
{
    /// <summary>West and east of UTC, and in the long form on it for half of the year.</summary>
    public static TheoryData<string> Zones =>
        [.. ((string[])["America/New_York", "Asia/Tokyo", "Europe/London", "Atlantic/Azores"])[..Effort.Of(2, 4)]];

    [Theory, MemberData(nameof(Zones))]
    public async Task Typed_queries_find_what_their_lambdas_find_in_another_time_zone(string zone)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows takes no zone from TZ");
        var start = new ProcessStartInfo(
            Path.ChangeExtension(typeof(TimeZoneTests).Assembly.Location, extension: null),
            [
                "-method",
                $"{typeof(TimeTests).FullName}.*",
                "-method",
                $"*.{nameof(TranslationTests.Random_lambdas_over_the_states_of_grains)}",
                "-method",
                $"*.{nameof(SpellingTests.Times_are_found_in_their_short_forms_and_without_an_offset)}",
            ]
        )
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
            Environment =
            {
                ["TZ"] = zone,
                [TimeTests.ZoneVariable] = zone,
                ["GRAINDB_TEST_JOURNAL"] = "",
            },
        };
        using var program = Process.Start(start)!;
        try
        {
            var output = await program.StandardOutput.ReadToEndAsync(Token).WaitAsync(Hanging.Limit, Token);
            await program.WaitForExitAsync(Token);

            Assert.True(program.ExitCode == 0, output);
            Assert.Matches(@"Total: [1-9]\d*, Errors: 0, Failed: 0, Skipped: 0", output);
        }
        finally
        {
            program.Kill();
        }
    }
}
