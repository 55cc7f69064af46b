using GrainDb.Simulation.Transcripts;

namespace GrainDb.Simulation.Tests;

/// <summary>The transcripts of the protocol pages are what the simulator says now, and pages link to them.</summary>
[OnlyInCi]
public sealed class TranscriptTests
{
    private const string Command =
        "dotnet run -c Release --project test/Simulation -- --transcripts docs/protocols/transcripts";

    public static TheoryData<string> Names => [.. TranscriptFile.All.Select(file => file.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_transcript_is_what_happens(string name)
    {
        var path = Path.Combine(Pages(), "transcripts", name);
        var now = TranscriptFile.All.Single(file => file.Name == name).Run();
        Assert.True(
            File.Exists(path) && File.ReadAllText(path) == now,
            $"{name} is not what the simulator says now. If the protocol was meant to change, write the files anew: "
                + $"{Command}\n\n{now}"
        );
    }

    [Fact]
    public void Every_transcript_is_linked_and_no_other_is_there()
    {
        var names = TranscriptFile.All.Select(file => file.Name).Order().ToList();
        var pages = string.Concat(Directory.GetFiles(Pages(), "*.md").Select(File.ReadAllText));
        Assert.Equal(names, Directory.GetFiles(Path.Combine(Pages(), "transcripts")).Select(Path.GetFileName).Order());
        Assert.All(names, name => Assert.Contains($"(transcripts/{name})", pages, StringComparison.Ordinal));
    }

    private static string Pages()
    {
        var directory = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(directory, "GrainDb.sln")))
            directory = Path.GetDirectoryName(directory)
                ?? throw new InvalidOperationException("GrainDb.sln is in no directory above the tests.");
        return Path.Combine(directory, "docs", "protocols");
    }
}
