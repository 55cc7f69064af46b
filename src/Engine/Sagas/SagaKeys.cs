using System.Globalization;
using System.IO.Hashing;
using System.Text;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Keys of <c>system.sagas</c>. All keys of a saga begin with its bucket, a hash of its id. Buckets spread the sagas
/// over the ranges and keep each saga in one range, so that one write changes its rows and its index entry together.
/// Keys are text, so that operators can read them; ids and names contain no <c>/</c>.
/// <code>
/// {bucket}/log/{id}/{sequence}    a row of the saga's log; 6 digits, from 000000
/// {bucket}/live/{id}              the index entry (<see cref="SagaIndexRow"/>) of a saga that has not ended
/// {bucket}/ended/{id}             the index entry of a saga that has ended
/// {bucket}/over/{second}/{id}     an ended saga by the time of its end (Unix time, 12 digits),
///                                 with its definition (<see cref="SagaOver"/>)
/// {bucket}/list/{group}/{start}/{id}   a saga by its <see cref="SagaGroup"/> and its start (ticks, 19 digits)
/// {bucket}/due/{time}/{id}        a saga that sleeps until that time (ticks, 19 digits)
/// {bucket}/indexed                marks that the bucket has all rows of these two kinds (<see cref="SagaIndex"/>)
/// {bucket}/quoted/{id}/{start}/{step}   marks a step whose calls send the Idempotency-Key in quotes; the ticks of
///                                 the saga's start tell it from a later saga with the same id
/// definition/{name}/{version}     a definition; the version has 10 digits
/// service/{service}/{action}      an action that an HTTP service has registered
/// </code>
/// </summary>
internal static class SagaKeys
{
    /// <summary>Number of buckets, <c>0</c> to <c>f</c>. Stored keys depend on it, so it must never change.</summary>
    public const int Buckets = 16;

    public const string BucketNames = "0123456789abcdef";

    private const int TimeDigits = 19;
    private const string DefinitionRoot = "definition/";
    private const string Live = "live";
    private const string Ended = "ended";

    /// <summary>The keys at which <c>system.sagas</c> is split into ranges, each between two buckets.</summary>
    public static IReadOnlyList<byte[]> SplitKeys { get; } =
    [
        [(byte)'4'],
        [(byte)'8'],
        [(byte)'c'],
    ];

    /// <summary>Returns a saga's bucket.</summary>
    public static char BucketOf(string id) =>
        BucketName((int)(XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(id)) % Buckets));

    /// <summary>Returns a bucket's name.</summary>
    /// <param name="index">0 to <see cref="Buckets"/> - 1.</param>
    public static char BucketName(int index) => BucketNames[index];

    /// <summary>The key of a row of a saga's log.</summary>
    public static byte[] Row(string id, int sequence) =>
        Bytes(string.Create(CultureInfo.InvariantCulture, $"{BucketOf(id)}/log/{id}/{sequence:D6}"));

    /// <summary>The prefix of the keys of a saga's log.</summary>
    public static byte[] Log(string id) => Bytes($"{BucketOf(id)}/log/{id}/");

    /// <summary>The sequence number in the key of a row.</summary>
    public static int SequenceOf(ReadOnlySpan<byte> key) =>
        int.Parse(key[^6..], NumberStyles.None, CultureInfo.InvariantCulture);

    /// <summary>The key of a saga's index entry.</summary>
    public static byte[] Index(string id, bool hasEnded) => Bytes($"{BucketOf(id)}/{(hasEnded ? Ended : Live)}/{id}");

    /// <summary>The prefix of the keys of a bucket's index entries whose ids begin with a string.</summary>
    public static byte[] IndexOf(char bucket, bool hasEnded, string idPrefix = "") =>
        Bytes($"{bucket}/{(hasEnded ? Ended : Live)}/{idPrefix}");

    /// <summary>The end of the keys that order sagas by a time, and then by id.</summary>
    public static string Position(DateTimeOffset time, string id) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.UtcTicks:D19}/{id}");

    /// <summary>Reads the <see cref="Position"/> at the end of a key.</summary>
    public static (DateTimeOffset Time, string Id) TimeAndIdOf(ReadOnlySpan<byte> key)
    {
        var slash = key.LastIndexOf((byte)'/');
        var ticks = long.Parse(key[(slash - TimeDigits)..slash], NumberStyles.None, CultureInfo.InvariantCulture);
        return (new DateTimeOffset(ticks, TimeSpan.Zero), Encoding.UTF8.GetString(key[(slash + 1)..]));
    }

    /// <summary>The key of a saga in the list of its group.</summary>
    public static byte[] Listed(SagaGroup group, DateTimeOffset startedAt, string id) =>
        ListOf(BucketOf(id), group, Position(startedAt, id));

    /// <summary>The prefix of the keys of a group; with a <see cref="Position"/>, the key at that position.</summary>
    public static byte[] ListOf(char bucket, SagaGroup group, string position = "") =>
        Bytes($"{bucket}/list/{SagaJson.NameOf(group)}/{position}");

    /// <summary>The prefix of the keys of all groups of a bucket.</summary>
    public static byte[] ListsOf(char bucket) => Bytes($"{bucket}/list/");

    /// <summary>The key that orders sleeping sagas by the time when they are due.</summary>
    public static byte[] Due(DateTimeOffset time, string id) => Bytes($"{BucketOf(id)}/due/{Position(time, id)}");

    /// <summary>
    /// The prefix of the <see cref="Due"/> keys of a bucket; with <paramref name="before"/>, the first key of a saga
    /// that is not due before that time.
    /// </summary>
    public static byte[] DueOf(char bucket, DateTimeOffset? before = null) =>
        Bytes($"{bucket}/due/{(before is { } time ? Position(time, "") : "")}");

    /// <summary>The key of the mark that a bucket has all rows of <see cref="SagaIndex"/>.</summary>
    public static byte[] Indexed(char bucket) => Bytes($"{bucket}/indexed");

    /// <summary>Whether a row changes with the logs, so that it is computed anew after a restore.</summary>
    public static bool IsDerived(ReadOnlySpan<byte> key) =>
        key is [_, (byte)'/', .. var rest]
        && (
            rest.StartsWith("live/"u8)
            || rest.StartsWith("list/"u8)
            || rest.StartsWith("due/"u8)
            || rest.SequenceEqual("indexed"u8)
        );

    /// <summary>The key that marks a step whose calls send the <c>Idempotency-Key</c> in quotes.</summary>
    public static byte[] QuotedKey(string id, DateTimeOffset startedAt, string step) =>
        Bytes(
            string.Create(CultureInfo.InvariantCulture, $"{BucketOf(id)}/quoted/{id}/{startedAt.UtcTicks:D19}/{step}")
        );

    /// <summary>The prefix of the <see cref="QuotedKey"/> keys of an id.</summary>
    public static byte[] QuotedKeys(string id) => Bytes($"{BucketOf(id)}/quoted/{id}/");

    /// <summary>The key that orders ended sagas by the time of their end, for their removal.</summary>
    public static byte[] Over(string id, DateTimeOffset endedAt) =>
        Bytes(string.Create(CultureInfo.InvariantCulture, $"{BucketOf(id)}/over/{Second(endedAt):D12}/{id}"));

    /// <summary>
    /// The prefix of the <see cref="Over"/> keys of a bucket; with <paramref name="before"/>, the first key of a saga
    /// that did not end before that time.
    /// </summary>
    public static byte[] OverOf(char bucket, DateTimeOffset? before) =>
        Bytes(
            before is { } moment
                ? string.Create(CultureInfo.InvariantCulture, $"{bucket}/over/{Second(moment):D12}/")
                : $"{bucket}/over/"
        );

    /// <summary>The key of a definition.</summary>
    public static byte[] Definition(string name, int version) =>
        Bytes(string.Create(CultureInfo.InvariantCulture, $"{DefinitionRoot}{name}/{version:D10}"));

    /// <summary>
    /// The prefix of the keys of all versions of a definition; of all definitions if <paramref name="name"/> is null.
    /// </summary>
    public static byte[] Definitions(string? name) => Bytes(name is null ? DefinitionRoot : $"{DefinitionRoot}{name}/");

    /// <summary>The key of a registered action. That of the empty name is the prefix of all of the service's.</summary>
    public static byte[] Action(string service, string action) => Bytes($"service/{service}/{action}");

    /// <summary>Unix time in seconds; 0 for a time before 1970, because keys have no sign.</summary>
    private static long Second(DateTimeOffset moment) => Math.Max(moment.ToUnixTimeSeconds(), 0);

    private static byte[] Bytes(string key) => Encoding.UTF8.GetBytes(key);

    /// <summary>The keys inside a range at which it may be split, so that each saga stays in one range.</summary>
    internal static byte[][] CutsInside(RangeDescriptor range) =>
        [
            .. Enumerable
                .Range(1, Buckets - 1)
                .Select(index => new[] { (byte)BucketName(index) })
                .Where(key => range.Contains(key) && !key.AsSpan().SequenceEqual(range.Start)),
        ];
}
