using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Tests.Configuration;

public sealed class WindowsPathsTests
{
    [Theory]
    [InlineData(@"C:\")]
    [InlineData(@"c:\my data\Jürgen\")]
    [InlineData(@"\\server\share")]
    [InlineData(@"\\wsl$\Debian\home\data")]
    [InlineData(@"\\?\C:\data")]
    [InlineData(@"\\.\C:\data")]
    [InlineData(@"\\?\UNC\server\share\data")]
    [InlineData(@"\\?\Volume{0f1e2d3c-4b5a-6978-8796-a5b4c3d2e1f0}\data")]
    public void A_path_on_a_drive_a_volume_or_a_share_is_accepted(string path) =>
        Assert.Null(WindowsPaths.FindProblem(path));

    [Theory]
    [InlineData(" ", "on a drive")]
    [InlineData(@"\\.\NUL", "on a drive")]
    [InlineData(@"\\.\C:", "on a drive")]
    [InlineData(@"\\.\pipe\data", "on a drive")]
    [InlineData(@"\\server", "a share too")]
    [InlineData(@"\\?\UNC\server\", "a share too")]
    [InlineData(@"C:\data:stream", "cannot have")]
    [InlineData("C:\\my data\"", "cannot have")]
    public void Another_path_gets_its_reason(string path, string reason) =>
        Assert.Contains(reason, WindowsPaths.FindProblem(path), StringComparison.Ordinal);
}
