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
/// {bucket}/quoted/{id}/{start}/{step}   marks a step whose calls send the Idempotency-Key in quotes; the ticks of
///                                 the saga's start tell it from a later saga with the same id
/// definition/{name}/{version}     a definition; the version has 10 digits
/// </code>
/// </summary>
internal static class SagaKeys
{
    /// <summary>Number of buckets, <c>0</c> to <c>f</c>. Stored keys depend on it, so it must never change.</summary>
    public const int Buckets = 16;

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
    public static char BucketName(int index) => "0123456789abcdef"[index];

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

    /// <summary>The prefix of the keys of a bucket's index entries.</summary>
    public static byte[] IndexOf(char bucket, bool hasEnded) => Bytes($"{bucket}/{(hasEnded ? Ended : Live)}/");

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
