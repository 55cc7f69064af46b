using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;

namespace GrainDb.Silo.Tests.Configuration;

public sealed class SharedHostTests
{
    [Fact]
    [SupportedOSPlatform("linux")]
    public async Task The_nodes_of_a_local_cluster_share_half_of_the_memory()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The script is for Linux.");
        var token = TestContext.Current.CancellationToken;
        using var folder = new TemporaryDirectory();
        await File.WriteAllTextAsync(folder["node"], "#!/bin/sh\necho $GrainDb__MemoryMegabytes\n", token);
        File.SetUnixFileMode(folder["node"], UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var start = new ProcessStartInfo(Path.Combine(Repository.Root, "deploy/local-cluster.sh"), "up 3")
        {
            Environment = { ["GRAINDB_BINARY"] = folder["node"], ["GRAINDB_DATA"] = folder.Path },
            RedirectStandardError = true,
            UseShellExecute = false,
        };

        using var script = Process.Start(start)!;
        await script.WaitForExitAsync(token);

        var budget = long.Parse(
            await File.ReadAllTextAsync(folder["run/node3.out"], token),
            CultureInfo.InvariantCulture
        );
        var total = (await File.ReadAllLinesAsync("/proc/meminfo", token))[0].Split(' ')[^2];
        Assert.InRange(3 * budget, 1, long.Parse(total, CultureInfo.InvariantCulture) / 1024 / 2);
    }
}
