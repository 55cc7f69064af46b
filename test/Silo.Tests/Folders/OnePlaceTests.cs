using System.Text.RegularExpressions;

namespace GrainDb.Silo.Tests.Folders;

/// <summary>Each decision of the control plane has one place. Change that place instead of adding another.</summary>
public sealed class OnePlaceTests
{
    private static readonly Lazy<(string Name, string Text)[]> Source = new(() =>
        [
            .. Directory
                .EnumerateFiles(Path.Combine(Repository.Root, "src"), "*.cs", SearchOption.AllDirectories)
                .Where(file => !file.Split(Path.DirectorySeparatorChar).Contains("obj"))
                .Select(file => (Path.GetFileNameWithoutExtension(file), File.ReadAllText(file))),
        ]
    );

    /// <summary>Scripts and the manual tell log entries apart by their numbers.</summary>
    [Fact]
    public void No_log_number_has_two_meanings()
    {
        var numbers = Source
            .Value.SelectMany(file =>
                Regex.Matches(
                    file.Text,
                    @"\[LoggerMessage\(\s*(EventId = )?(?<number>\d*)",
                    RegexOptions.ExplicitCapture,
                    Regex.InfiniteMatchTimeout
                )
            )
            .Select(match => match.Groups["number"].Value)
            .ToList();

        Assert.DoesNotContain("", numbers);
        Assert.Empty(
            numbers
                .CountBy(number => number, StringComparer.Ordinal)
                .Where(uses => uses.Value > 1)
                .Select(uses => $"{uses.Key}: {uses.Value}")
        );
    }

    [Theory]
    [InlineData(@"new RangeLeader\(", "ReplicaHost ReplicatedValue")]
    [InlineData(@"\.LeadAsync\(", "Keyspace.Locks LeaderCampaign")] // a user's election
    [InlineData(@"\.StandAsync\b", "OrleansNodes")]
    [InlineData(@"\.WakeAsync\b", "SagaRoutes SagaSupervisor")] // the first two only pass it on
    [InlineData(@"bool CanLead\(", "HealthView")]
    [InlineData(@"\b(IsStopping|HasWrongClock)\b", "CampaignGate HealthView NodeHealth NodeVerdict")]
    public void Only_these_files_have(string pattern, string files) =>
        Assert.Equal(
            files.Split(' '),
            Source
                .Value.Where(file =>
                    Regex.IsMatch(file.Text, pattern, RegexOptions.ExplicitCapture, Regex.InfiniteMatchTimeout)
                )
                .Select(file => file.Name)
                .Order(StringComparer.Ordinal)
        );
}
