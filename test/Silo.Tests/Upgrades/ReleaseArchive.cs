using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Text.Json;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>An unpacked copy of what a release wrote (<c>write-data.sh</c>).</summary>
internal sealed class ReleaseArchive : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public ReleaseArchive(string name)
    {
        using var archive = File.OpenRead(Path.Combine(AppContext.BaseDirectory, "Upgrades", $"{name}.tar.gz"));
        using var content = new GZipStream(archive, CompressionMode.Decompress);
        TarFile.ExtractToDirectory(content, _directory.Path, overwriteFiles: false);
        Time = new ContinuedTime(DateTimeOffset.Parse(Text("written-at"), CultureInfo.InvariantCulture));
    }

    /// <summary>Goes on from the moment of writing, so that nothing has expired, whenever the test runs.</summary>
    public TimeProvider Time { get; }

    /// <summary>Null if the release ran without API keys.</summary>
    public string? AdminKey => File.Exists(this["admin.key"]) ? Text("admin.key") : null;

    /// <summary>The full path of a file.</summary>
    public string this[string name] => _directory[name];

    public string Text(string name) => File.ReadAllText(this[name]).Trim();

    /// <summary>What the release answered to reads.</summary>
    public IReadOnlyList<ReadAnswer> Answers(string name = "answers.jsonl") =>
        [
            .. File.ReadLines(this[name])
                .Select(line => JsonSerializer.Deserialize<ReadAnswer>(line, JsonSerializerOptions.Web)!),
        ];

    public void Dispose() => _directory.Dispose();

    private sealed class ContinuedTime(DateTimeOffset from) : TimeProvider
    {
        private readonly TimeSpan _behind = System.GetUtcNow() - from;

        public override DateTimeOffset GetUtcNow() => System.GetUtcNow() - _behind;
    }
}
