using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Engine.Tests.Runs;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>A version keeps the digest of the lease with which it was put.</summary>
public sealed class LeaseDigestTests
{
    private const string Name = "0027100123456789abcdef0123456789";
    private const string Digest = Name + "@system.leases";

    [Theory]
    [InlineData(Digest, true)]
    [InlineData(Digest + ".us.region.2", true)]
    [InlineData(Name, false)]
    [InlineData("us:" + Name, false)]
    [InlineData(Name + "@default", false)]
    [InlineData(Name + "@system.meta", false)]
    [InlineData(Digest + "x", false)]
    [InlineData(Digest + ".ü", false)]
    [InlineData("", false)]
    public void A_digest_names_a_keyspace_of_leases_and_is_no_id(string text, bool isDigest)
    {
        Assert.Equal(isDigest, LeaseDigest.IsValid(text));
        Assert.False(isDigest && LeaseId.IsValid(text));
    }

    [Fact]
    public void The_digest_lies_between_the_writer_and_the_media_type()
    {
        var write = Leased("k", "1") with { Writer = 1 };
        var stored = new byte[StoredValue.LengthOf(write)];

        StoredValue.Write(write, stored);

        Assert.Equal(
            "FC0100000000000000" + "FB2E" + Convert.ToHexString(Encoding.ASCII.GetBytes(Digest)) + "0331",
            Convert.ToHexString(stored)
        );
        Assert.Equal((1UL, Digest), (StoredValue.ReadWriter(stored), StoredValue.ReadLease(stored)));
        Assert.Equal("1"u8.ToArray(), StoredValue.Read(stored).Value.ToArray());
        Assert.Throws<InvalidDataException>(() => StoredValue.Read(stored.AsMemory(0, 10)));
        Assert.Throws<InvalidDataException>(() => StoredValue.Read(stored.AsMemory(0, 30)));
    }

    [Fact]
    public void A_scan_for_leased_keys_finds_only_newest_versions_and_counts_the_bytes_of_the_others()
    {
        var first = RangeRig.New();
        first.Write(RangeRig.Put("a", new string('x', 100)), Leased("b", "1"), Leased("c", "1"), Leased("d", "1"));
        first.Write(RangeRig.Put("c", "2"), RangeRig.Delete("d"));
        var rig = first.Restart(first.Disk.AfterProcessKill());

        var page = Scan([]);
        Assert.Empty(page.Items);
        page = Scan(page.ResumeKey!);

        var found = Assert.Single(page.Items);
        Assert.Equal(
            ("b", Digest, 0),
            (Encoding.ASCII.GetString(found.Key.Span), found.LeaseDigest, found.Value.Length)
        );
        Assert.Null(page.ResumeKey);

        ScanResult Scan(byte[] start)
        {
            var scan = new RangeScan(start, null, default, 10, false, false, MaxBytes: 50, null, Generation: 1);
            var reading = rig.Leader.ScanAsync(scan with { LeasedOnly = true }).AsTask();
            rig.Flush();
            return reading.Answered();
        }
    }

    [Fact]
    public void A_leader_logs_no_digest_that_a_sweep_could_not_use()
    {
        var rig = RangeRig.New();
        KeyWrite[] writes =
        [
            Leased("k", "1") with
            {
                LeaseDigest = Name,
            },
            RangeRig.Delete("k") with
            {
                LeaseDigest = Digest,
            },
        ];

        Assert.All(writes, write => Assert.Equal(ErrorCode.InvalidRequest, rig.Write(write).Failure?.Code));
    }

    [Fact]
    public void A_run_keeps_the_digest_of_a_small_value_and_of_one_that_lies_apart()
    {
        var disk = new DiskReplica(new(), budget: 50_000);
        disk.Write(10, Leased("large", new string('x', 45_000)), Leased("small", "1"));

        disk.Storage.Relieve();
        disk.Checkpoint();

        Assert.NotEmpty(disk.RunPaths);
        Assert.All(["large", "small"], key =>
        {
            var version = disk.Decide(store =>
                store.Get(DiskReplica.Bytes(key), Timestamp.Max.Previous, withValue: true)
            );
            Assert.Equal(Digest, StoredValue.ReadLease(version!.Value.Value.Span));
        });
    }

    [Theory]
    [InlineData(null, 2)]
    [InlineData(Digest, 3)]
    public void The_stored_answer_of_a_transaction_has_a_new_version_only_for_a_digest(string? digest, byte version)
    {
        var plain = new ScanItem("a"u8.ToArray(), new(1), "", default);
        var result = new TransactResult { Reads = [new() { Rows = [plain, plain with { LeaseDigest = digest }] }] };

        Assert.True(TransactAnswer.TryEncode(result, withDetails: true, out var answer));

        Assert.Equal(version, answer[0]);
        Assert.Equal([null, digest], TransactAnswer.Decode(answer)!.Reads[0].Rows!.Select(row => row.LeaseDigest));
    }

    private static KeyWrite Leased(string key, string value) => RangeRig.Put(key, value) with { LeaseDigest = Digest };
}
