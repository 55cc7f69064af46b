using GrainDb.Cli.Leases;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Tests;

/// <summary>How <c>lock</c> finds and quotes a command on Windows. These rules can be tested on any system.</summary>
public sealed class WindowsCommandTests
{
    [Theory]
    [InlineData("job", null, "a/job a/job.cmd", "a/job.cmd")]
    [InlineData("job", null, "a/job.cmd b/job.exe", "a/job.cmd")]
    [InlineData("job", null, "b/job.cmd b/job.exe", "b/job.exe")]
    [InlineData("job", ".cmd;.exe", "b/job.cmd b/job.exe", "b/job.cmd")]
    [InlineData("job", ".JS;;.CMD", "a/job a/job.JS b/job.CMD", "b/job.CMD")]
    [InlineData("job", ".exe", "a/job.cmd", null)]
    [InlineData("job.cmd", ".exe", "a/job.exe b/job.cmd", "b/job.cmd")]
    [InlineData("job3.12", null, "a/job3.12.exe", "a/job3.12.exe")]
    [InlineData("./job", null, "a/job.cmd", null)]
    public void PATH_is_searched_with_PATHEXT(string name, string? extensions, string files, string? expected)
    {
        using var root = new TemporaryDirectory();
        Directory.CreateDirectory(root["a"]);
        Directory.CreateDirectory(root["b"]);
        foreach (var file in files.Split(' '))
            File.WriteAllText(root[file], "");
        var variables = new Dictionary<string, string?>(StringComparer.Ordinal)
        {
            ["PATH"] = $"{root["a"]};;\"{root["b"]}\"",
            ["PATHEXT"] = extensions,
        };

        var found = CommandSearch.FindOnWindows(name, variables.GetValueOrDefault);

        Assert.Equal(expected is null ? null : root[expected], found);
    }

    [Theory]
    [InlineData("--all", "--all")]
    [InlineData("", "\"\"")]
    [InlineData("a&b", "\"a&b\"")]
    [InlineData("a=b", "\"a=b\"")]
    [InlineData(@"a b\", "\"a b\\\\\"")]
    public void An_argument_of_a_batch_file_stays_one_word(string argument, string quoted) =>
        Assert.EndsWith(
            $"/c \"\"my job.cmd\" {quoted}\"",
            BatchFile.StartInfo("my job.cmd", [argument]).Arguments,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("%PATH%")]
    [InlineData("a\"b")]
    [InlineData("a\nb")]
    public void An_argument_that_cmd_would_interpret_is_refused(string argument) =>
        Assert.Throws<VerbException>(() => BatchFile.StartInfo("job.cmd", [argument]));
}
