using System.Formats.Tar;
using System.IO.Compression;
using GrainDb.Silo.CommandLine;

namespace GrainDb.Silo.Tests.CommandLine;

public sealed class WalToolTests
{
    [Theory, OnlyInCi]
    [InlineData("6d7058cc", "type 2 (State)")]
    [InlineData("6d7058cc-journal", "type 10 (WriteWithId)")]
    public void Inspect_names_the_type_of_every_record(string archive, string expected)
    {
        using var folder = new TemporaryDirectory();
        using var packed = File.OpenRead(Path.Combine(Repository.Root, $"test/Silo.Tests/Upgrades/{archive}.tar.gz"));
        using var tar = new GZipStream(packed, CompressionMode.Decompress);
        TarFile.ExtractToDirectory(tar, folder.Path, overwriteFiles: false);
        using var output = new StringWriter();

        foreach (var ranges in Directory.GetDirectories(folder.Path, "ranges", SearchOption.AllDirectories))
            WalTool.Inspect(Path.GetDirectoryName(ranges)!, output);

        Assert.Contains(expected, output.ToString(), StringComparison.Ordinal);
        Assert.DoesNotMatch(@"type \d+ flags", output.ToString());
    }
}
