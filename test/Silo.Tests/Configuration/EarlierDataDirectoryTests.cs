using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Configuration;

public sealed class EarlierDataDirectoryTests : IDisposable
{
    private readonly TemporaryDirectory _checkout = new();
    private readonly StringWriter _errors = new();

    public void Dispose()
    {
        _checkout.Dispose();
        _errors.Dispose();
    }

    private string Earlier => _checkout[Path.Combine("src", "Silo", "data")];

    private string Resolve(string data) =>
        EarlierDataDirectory
            .Resolve(
                ServerOptionsReader.Read(
                    new ConfigurationBuilder().Build(),
                    new Dictionary<string, string> { ["Data"] = data }
                ),
                _checkout.Path,
                _errors
            )
            .DataDirectory;

    private void CreateEarlierDatabase()
    {
        Directory.CreateDirectory(Path.Combine(Earlier, "node1"));
        File.WriteAllText(Path.Combine(Earlier, "node1", "node.json"), "{}");
    }

    [Fact]
    public void A_database_in_the_earlier_place_is_used_and_named()
    {
        CreateEarlierDatabase();
        Assert.Equal(Earlier, Resolve(_checkout["data"]));
        Assert.Contains(Earlier, _errors.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_data_directory_that_exists_wins()
    {
        CreateEarlierDatabase();
        Directory.CreateDirectory(_checkout["data"]);
        Assert.Equal(_checkout["data"], Resolve(_checkout["data"]));
        Assert.Empty(_errors.ToString());
    }

    [Fact]
    public void Another_directory_that_was_asked_for_wins()
    {
        CreateEarlierDatabase();
        Assert.Equal(_checkout["mine"], Resolve(_checkout["mine"]));
    }

    [Fact]
    public void A_directory_without_a_database_is_left_alone()
    {
        Directory.CreateDirectory(Earlier);
        Assert.Equal(_checkout["data"], Resolve(_checkout["data"]));
    }
}
