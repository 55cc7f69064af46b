using System.Security.Cryptography;
using System.Text;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Engine.Leases;

/// <summary>
/// The rows of one lease, which all lie in one range.
/// <code>
/// lease/alive/{name}    empty; its version is the last renewal
/// lease/ended/{name}    empty; replaces the row above until the keys are gone
/// key/{name}            empty; exists while the lease is alive, and is written when its set of keys changes
/// key/{name}/{digest}   the keyspace, a slash and the key; has or names the version of that key
/// served                one for all leases: their <see cref="LeaseAges"/>
/// </code>
/// Transactions touch only <c>key/</c>. So one that is undecided delays neither a renewal nor the reaper's reads.
/// </summary>
/// <param name="Keyspace">The keyspace of leases that has them.</param>
/// <param name="Name">
/// The time to live as in the id, and a digest of the id. Operators see keys of ranges, and must not learn ids by that.
/// </param>
internal readonly record struct LeaseRows(string Keyspace, string Name)
{
    private const string AlivePrefix = "lease/alive/";
    private const string EndedPrefix = "lease/ended/";
    private const int DigestBytes = 16;

    /// <summary>The prefix of the rows that the reaper follows.</summary>
    public static ReadOnlySpan<byte> StatePrefix => "lease/"u8;

    /// <summary>How long the lease lives after a renewal.</summary>
    public TimeSpan TimeToLive => LeaseId.TimeToLiveOf(Name);

    /// <summary>The name that operators see, and that the versions of its keys store.</summary>
    internal string Digest => LeaseDigest.Of(Keyspace, Name);

    internal static ReadOnlyMemory<byte> Served { get; } = "served"u8.ToArray();

    internal byte[] Alive => Encoding.ASCII.GetBytes(AlivePrefix + Name);

    internal byte[] Ended => Encoding.ASCII.GetBytes(EndedPrefix + Name);

    /// <summary>The first row of the list of keys, and the prefix of all others.</summary>
    internal byte[] Head => Encoding.ASCII.GetBytes($"key/{Name}");

    /// <summary>The rows of the lease with a valid id.</summary>
    public static LeaseRows Of(string keyspace, string id)
    {
        var digest = SHA256.HashData(Encoding.ASCII.GetBytes(id));
        return new(
            keyspace,
            string.Concat(
                id.AsSpan(id.Length - LeaseId.Digits, LeaseId.TimeDigits),
                Convert.ToHexStringLower(digest, 0, (LeaseId.Digits - LeaseId.TimeDigits) / 2)
            )
        );
    }

    /// <summary>The rows of the lease with a valid digest.</summary>
    internal static LeaseRows OfDigest(string digest)
    {
        var (keyspace, name) = LeaseDigest.Split(digest);
        return new(keyspace, name);
    }

    /// <summary>Reads the key of a row below <see cref="StatePrefix"/>.</summary>
    internal static (LeaseRows Lease, bool HasEnded) ReadState(string keyspace, ReadOnlySpan<byte> key)
    {
        var text = Encoding.ASCII.GetString(key);
        return (new(keyspace, text[^LeaseId.Digits..]), text.StartsWith(EndedPrefix, StringComparison.Ordinal));
    }

    /// <summary>The row of a key. It has a digest, because the key alone may be as long as keys can be.</summary>
    internal KeyWrite RowOf(string keyspace, ReadOnlyMemory<byte> key)
    {
        byte[] value = [.. Encoding.UTF8.GetBytes(keyspace), (byte)'/', .. key.Span];
        var digest = Convert.ToHexStringLower(SHA256.HashData(value), 0, DigestBytes);
        return Put(Encoding.ASCII.GetBytes($"key/{Name}/{digest}")) with { Value = value };
    }

    /// <summary>The row of a key that was put earlier. Its media type has the key's version.</summary>
    internal KeyWrite LateRowOf(string keyspace, ReadOnlyMemory<byte> key, Timestamp version) =>
        RowOf(keyspace, key) with
        {
            ContentType = version.ToString(),
        };

    /// <summary>The writes that remove rows of keys, unless these rows or the head have changed.</summary>
    internal KeyWrite[] Removal(Timestamp head, IEnumerable<ScanItem> rows) =>
        [Put(Head, IfVersion(head)), .. rows.Select(row => Delete(row.Key, IfVersion(row.Version)))];

    /// <summary>The version with which the key of a row belongs to the lease.</summary>
    internal static Timestamp VersionOfKey(ScanItem row) =>
        Timestamp.TryParse(row.ContentType, out var version) ? version : row.Version;

    /// <summary>The key that a row of <see cref="RowOf"/> names.</summary>
    internal static LeasedKey KeyOf(ScanItem row)
    {
        var slash = row.Value.Span.IndexOf((byte)'/');
        return new(Encoding.UTF8.GetString(row.Value.Span[..slash]), row.Value[(slash + 1)..]);
    }

    internal static KeyWrite Put(ReadOnlyMemory<byte> key, WriteCondition condition = default) =>
        new(key, WriteKind.Put, default, "", condition, TimeToLive: null);

    internal static KeyWrite Delete(ReadOnlyMemory<byte> key, WriteCondition condition = default) =>
        new(key, WriteKind.Delete, default, "", condition, TimeToLive: null);

    internal static WriteCondition IfExists => new(ConditionKind.Exists, Timestamp.Zero);

    internal static WriteCondition IfVersion(Timestamp version) => new(ConditionKind.VersionEquals, version);
}
