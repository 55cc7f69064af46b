using GrainDb.Engine.Backups;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Backups;

public sealed class BackupFileTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("graindb-test-").FullName;

    private BackupDirectory Backups => new(new NativeFileSystem(), _path);

    public void Dispose() => Directory.Delete(_path, recursive: true);

    [Fact, OnlyInCi]
    public void A_flipped_bit_in_any_byte_and_a_cut_at_any_byte_are_named()
    {
        Write("a", at: 1);
        Assert.Equal(
            [
                [1, 2, 3],
                [4, 5],
            ],
            Verify("a")
        );
        var whole = File.ReadAllBytes(Path.Combine(_path, "a.backup"));
        for (var at = 0; at < whole.Length; at++)
        {
            AssertNamed(
                $"flip{at}",
                [.. whole[..at], (byte)(whole[at] ^ (1 << (at % 8))), .. whole[(at + 1)..]],
                "damaged"
            );
            AssertNamed($"cut{at}", whole[..at], "cut short");
        }

        AssertNamed(
            "swapped",
            [.. whole[..8], .. whole[19..29], .. whole[8..19], .. whole[29..]],
            "not those of its manifest"
        );

        void AssertNamed(string name, byte[] content, string words)
        {
            File.WriteAllBytes(Path.Combine(_path, $"{name}.backup"), content);
            AssertRefused(name, words);
        }
    }

    [Fact]
    public void A_backup_continues_only_the_very_backup_in_its_own_directory()
    {
        var first = Write("a", at: 1);
        Write("b", at: 2, first);
        Assert.Equal(4, Verify("b").Count);

        File.Delete(Path.Combine(_path, "a.backup"));
        AssertRefused("b", "missing");
        Write("a", at: 1);
        AssertRefused("b", "another backup has that name");
        Write("c", at: 2, first with { Name = "../a" });
        AssertRefused("c", "invalid name");
    }

    [Fact]
    public void A_name_is_not_taken_twice()
    {
        var first = Write("a", at: 1);
        Assert.Throws<IOException>(() => Write("a", at: 2));
        Assert.Equal(first.Id, Backups.Open(Assert.Single(Backups.Names())).Manifest.Id);
    }

    [Fact]
    public void A_manifest_keeps_every_setting_of_a_keyspace()
    {
        var usual = new KeyspaceDescriptor { Name = "usual" };
        var saved = usual with
        {
            Name = "k",
            Family = KeyspaceFamily.Eventual,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = 2,
            SplitKeys =
            [
                [7],
            ],
            ReplicationFactor = 5,
            CreatedAt = new(9),
        };
        var unique = new UniqueRegistration("email", [3], [4])
        {
            IsEnforced = true,
            IsInherited = true,
            IsSuspended = true,
            VerifiedAt = new(11),
        };
        saved = saved with
        {
            HasDefaultReplicationFactor = true,
            Retention = TimeSpan.FromDays(2),
            Conflict = ConflictPolicy.Counter,
            Sloppy = true,
            Backups = KeyspaceBackups.Never,
            FirstSplitKeysDigest = "0f",
            DefaultIsolation = IsolationLevel.Serializable,
            Indexes = [new("i", [1], [2], """[{"path":"$.a","default":0}]""")],
            UniqueRules = [unique],
        };
        HomeRule rule = new("us/", "us") { Survive = Survival.Region, Readers = ["ap"] };
        saved = saved with
        {
            Regions = new()
            {
                Home = "eu",
                Survive = Survival.Region,
                Readers = ["us"],
                Rules = [rule],
                Copies = ["sa"],
                IsPinned = true,
            },
        };

        var read = ManifestCodec
            .Decode(
                ManifestCodec.Encode(
                    new(
                        default,
                        default,
                        default,
                        1,
                        null,
                        [
                            new(
                                saved,
                                1,
                                [
                                    [],
                                ],
                                false,
                                default,
                                new(8, 0, "")
                            ),
                        ]
                    )
                )
            )!
            .Parts[0]
            .Keyspace;

        Assert.Equal(saved.SplitKeys, read.SplitKeys);
        var (regions, readRule) = (read.Regions!, Assert.Single(read.Regions!.Rules));
        Assert.Equal(
            ("eu", Survival.Region, "us", "sa", true),
            (regions.Home, regions.Survive, regions.Readers.Single(), regions.Copies.Single(), regions.IsPinned)
        );
        Assert.Equal(
            ("us/", "us", Survival.Region, "ap"),
            (readRule.Prefix, readRule.Home, readRule.Survive, readRule.Readers.Single())
        );
        var (name, prefix, suffix, fields) = Assert.Single(read.Indexes!);
        Assert.Equal(("i", 1, 2, saved.Indexes![0].Fields), (name, prefix.Single(), suffix.Single(), fields));
        var readUnique = Assert.Single(read.UniqueRules!);
        Assert.Equal((3, 4), (readUnique.Prefix.Single(), readUnique.Suffix.Single()));
        Assert.Equal(unique, readUnique with { Prefix = unique.Prefix, Suffix = unique.Suffix });
        Assert.Equal(
            saved,
            read with
            {
                SplitKeys = saved.SplitKeys,
                Regions = saved.Regions,
                Indexes = saved.Indexes,
                UniqueRules = saved.UniqueRules,
            }
        );
        var notSaved = typeof(KeyspaceDescriptor)
            .GetProperties()
            .Where(member => member.CanWrite && Equals(member.GetValue(read), member.GetValue(usual)));
        Assert.Equal(
            [nameof(usual.FailedOverAt), nameof(usual.Generation), nameof(usual.LedAfter), nameof(usual.RestoredTo)],
            notSaved.Select(member => member.Name).Order(StringComparer.Ordinal)
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    [InlineData("/a")]
    [InlineData("a/../../b")]
    [InlineData("a\\b")]
    [InlineData("c:a")]
    [InlineData("a\0")]
    [InlineData("a\n")]
    public void A_path_is_no_name(string name) => Assert.False(BackupDirectory.IsName(name));

    private void AssertRefused(string name, string words) =>
        Assert.Contains(
            words,
            Assert.Throws<InvalidDataException>(() => Verify(name)).Message,
            StringComparison.Ordinal
        );

    private List<byte[]> Verify(string name) =>
        [.. Backups.ChainOf(Backups.Open(name)).SelectMany(file => file.ReadBlocks())];

    private BackupLink Write(string name, ulong at, BackupLink? since = null)
    {
        var id = Guid.NewGuid();
        using (var writer = Backups.Begin(id))
        {
            writer.Append(new byte[5000]);
            writer.RestartPart();
            writer.Append([1, 2, 3]);
            writer.Append([4, 5]);
            writer.Finish(
                new(
                    id,
                    Guid.Empty,
                    new(at),
                    2,
                    since,
                    [
                        new(
                            new KeyspaceDescriptor { Name = "k" },
                            1,
                            [
                                [],
                            ],
                            since is not null,
                            Timestamp.Zero,
                            writer.EndPart()
                        ),
                    ]
                )
            );
        }

        Backups.Publish(id, name);
        return new(name, id);
    }
}
