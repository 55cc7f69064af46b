using GrainDb.Grains.Node;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>
/// The system denies root nothing, so these tests say what it denies. <c>OperatorTests</c> asks the system.
/// </summary>
public sealed class FilePermissionsTests : IDisposable
{
    private readonly TemporaryDirectory _node = new();

    public FilePermissionsTests()
    {
        foreach (var file in (string[])["ranges/7/1.log", "hints/x/1.log", "cluster/node.pem", "lost+found/1"])
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_node[file])!);
            File.WriteAllText(_node[file], "");
        }

        Directory.CreateDirectory(_node["ranges/lost+found"]);
        Directory.CreateDirectory(_node["cluster/replica.damaged"]);
        File.WriteAllText(_node["manifest.json"], "");
        File.WriteAllText(_node["manifest-0.jsonl"], "");
        File.WriteAllText(_node["admin.key"], "");
    }

    public void Dispose() => _node.Dispose();

    [Theory]
    [InlineData("ranges/7", UnixFileMode.UserWrite)]
    [InlineData("ranges/7/1.log", UnixFileMode.UserWrite)]
    [InlineData("hints/x/1.log", UnixFileMode.UserRead)]
    [InlineData("cluster/node.pem", UnixFileMode.UserRead)]
    [InlineData("manifest.json", UnixFileMode.UserRead)]
    [InlineData("manifest-0.jsonl", UnixFileMode.UserWrite)]
    public void A_path_that_the_node_needs_is_named(string path, UnixFileMode use) =>
        Assert.Contains($"{_node[path]};", Denying(path, use).CheckNode(_node.Path), StringComparison.Ordinal);

    [Theory]
    [InlineData("lost+found", UnixFileMode.UserRead)]
    [InlineData("ranges/lost+found", UnixFileMode.UserRead)]
    [InlineData("cluster/replica.damaged", UnixFileMode.UserRead)]
    [InlineData("admin.key", UnixFileMode.UserRead)]
    [InlineData("cluster/node.pem", UnixFileMode.UserWrite)]
    public void What_the_node_does_not_need_is_no_problem(string path, UnixFileMode use) =>
        Assert.Null(Denying(path, use).CheckNode(_node.Path));

    [Fact]
    public void Backups_need_their_directory_or_the_place_for_it()
    {
        var permissions = Denying("hints", UnixFileMode.UserWrite);

        Assert.Null(permissions.CheckBackups(_node["not/yet"]));
        Assert.EndsWith(_node["hints"], permissions.CheckBackups(_node["hints"]), StringComparison.Ordinal);
        Assert.EndsWith(_node["hints"], permissions.CheckBackups(_node["hints/not/yet"]), StringComparison.Ordinal);
        Assert.Equal($"{_node["admin.key"]} is no directory", permissions.CheckBackups(_node["admin.key/below"]));
    }

    private FilePermissions Denying(string denied, UnixFileMode use) =>
        new((path, wanted) => path == _node[denied] && wanted.HasFlag(use));
}
