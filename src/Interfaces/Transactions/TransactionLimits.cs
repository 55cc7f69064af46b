namespace GrainDb.Interfaces.Transactions;

/// <summary>Bounds of transactions. Every node of a cluster has the same.</summary>
public static class TransactionLimits
{
    /// <summary>Most writes of one transaction.</summary>
    public const int MaxWrites = 10_000;

    /// <summary>Most bytes of keys and values that one transaction writes.</summary>
    public const int MaxBytes = 16 * 1024 * 1024;

    /// <summary>Most checks, and most reads, of a transaction in one request.</summary>
    public const int MaxChecksOrReads = 1_000;

    /// <summary>Most keys and scanned intervals that a serializable transaction may have read.</summary>
    public const int MaxReads = 10_000;

    /// <summary>Most open interactive transactions of one node.</summary>
    public const int MaxOpenPerNode = 10_000;

    /// <summary>Most keys of one claim. Further ones go unclaimed.</summary>
    internal const int MaxClaimedKeys = 16;

    /// <summary>Longest idempotency key, in ASCII characters.</summary>
    public const int MaxIdempotencyKeyLength = 255;

    /// <summary>Most bytes of an answer that is stored with an idempotency key.</summary>
    public const int MaxIdempotencyAnswerBytes = 64 * 1024;

    /// <summary>
    /// Most idempotency records that a range keeps of those that earlier releases logged without terms. It removes the
    /// oldest ones beyond that.
    /// </summary>
    public const int MaxIdempotencyRecordsPerRange = 100_000;

    /// <summary>
    /// Most commits, alone or as an anchor, that one range remembers by transaction id. It forgets the oldest ones
    /// beyond that.
    /// </summary>
    public const int MaxRememberedCommitsPerRange = 262_144;

    /// <summary>Longest life of an interactive transaction.</summary>
    public static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(60);

    /// <summary>Life of an interactive transaction whose client names none.</summary>
    public static readonly TimeSpan DefaultDuration = TimeSpan.FromSeconds(30);

    /// <summary>How long an interactive transaction can be without requests before its node rolls it back.</summary>
    public static readonly TimeSpan MaxIdle = TimeSpan.FromSeconds(15);

    /// <summary>Age from which other transactions can abort an undecided transaction.</summary>
    public static readonly TimeSpan PrepareTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long after a transaction's deadline its outcome is stored.</summary>
    public static readonly TimeSpan RetryWindow = TimeSpan.FromSeconds(60);

    /// <summary>How long ranges keep idempotency records while they have room.</summary>
    public static readonly TimeSpan IdempotencyRetention = TimeSpan.FromHours(24);

    /// <summary>The longest <see cref="IdempotencyStamp.Lifetime"/>.</summary>
    public static readonly TimeSpan MaxIdempotencyLifetime = TimeSpan.FromMinutes(2);
}
