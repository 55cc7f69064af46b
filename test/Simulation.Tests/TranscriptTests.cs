using GrainDb.Simulation.Transcripts;

namespace GrainDb.Simulation.Tests;

/// <summary>The transcripts of the protocol pages are what the simulator says now, and pages link to them.</summary>
[OnlyInCi]
public sealed class TranscriptTests
{
    public static TheoryData<string> Names => [.. TranscriptFile.All.Select(file => file.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_transcript_is_what_happens(string name) =>
        GeneratedFile.Check(
            $"docs/protocols/transcripts/{name}",
            TranscriptFile.All.Single(file => file.Name == name).Run()
        );

    [Fact]
    public void Every_transcript_is_linked_and_no_other_is_there()
    {
        var names = TranscriptFile.All.Select(file => file.Name).Order().ToList();
        var pages = string.Concat(Directory.GetFiles(Pages(), "*.md").Select(File.ReadAllText));
        Assert.Equal(names, Directory.GetFiles(Path.Combine(Pages(), "transcripts")).Select(Path.GetFileName).Order());
        Assert.All(names, name => Assert.Contains($"(transcripts/{name})", pages, StringComparison.Ordinal));
    }

    private static string Pages() => Path.Combine(Repository.Root, "docs", "protocols");
}
