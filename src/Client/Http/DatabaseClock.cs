using System.Globalization;
using GrainDb.Client.Core;

namespace GrainDb.Client.Http;

/// <summary>
/// Estimates the database's time, for the header <c>GrainDb-Not-After</c>. It advances the time of an answer by the
/// monotonic clock, so this machine's wall clock counts only before the first answer. Thread-safe.
/// <para>
/// The estimate should be behind rather than ahead: an attempt must be over for the database before the client repeats
/// it. If the estimate is far off, the database refuses the attempt, and its refusal corrects the estimate.
/// </para>
/// </summary>
internal sealed class DatabaseClock(TimeProvider time)
{
    /// <summary>A timestamp has milliseconds since 1970, followed by a counter of so many bits.</summary>
    private const int CounterBits = 16;

    private const long Unknown = long.MinValue;

    /// <summary>Clocks drift slowly, so most answers need not be looked at.</summary>
    private const long LearnEveryMilliseconds = 1000;

    private readonly long _started = time.GetTimestamp();

    /// <summary>The database's time when <see cref="Elapsed"/> was zero, in milliseconds since 1970.</summary>
    private long _origin = Unknown;

    private long _learnAt;
    private long _lastCommit;

    /// <summary>The highest timestamp at which a write of this client has committed; zero before the first.</summary>
    public long LastCommit => Volatile.Read(ref _lastCommit);

    /// <summary>Milliseconds on the monotonic clock.</summary>
    public long Elapsed => (long)time.GetElapsedTime(_started).TotalMilliseconds;

    /// <summary>Returns the database's timestamp at the end of an attempt.</summary>
    /// <param name="sent">When the attempt begins, by <see cref="Elapsed"/>.</param>
    /// <param name="limit">How long it may take.</param>
    public string EndOf(long sent, TimeSpan limit)
    {
        var origin = Volatile.Read(ref _origin);
        var now = origin == Unknown ? time.GetUtcNow().ToUnixTimeMilliseconds() : origin + sent;
        var end = Math.Max(1, now + Durations.Milliseconds(limit));
        return ((ulong)end << CounterBits).ToString("x16", CultureInfo.InvariantCulture);
    }

    /// <summary>Takes the time from the answer to a write, if it has one.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="sent">When its attempt began, by <see cref="Elapsed"/>.</param>
    public void Learn(Answer answer, long sent)
    {
        if (answer.Failure?.DatabaseTime is { } told)
            Correct(told.ToUnixTimeMilliseconds(), sent);
        else if (sent >= Volatile.Read(ref _learnAt) && CommitOf(answer) is { } commit)
            Correct(commit, sent);
    }

    /// <summary>Raises <see cref="LastCommit"/> by the answer to a write or to the commit of a transaction.</summary>
    public void NoteCommit(Answer answer)
    {
        var commit = TimestampOf(answer) ?? 0;
        for (var last = LastCommit; last < commit; last = LastCommit)
            Interlocked.CompareExchange(ref _lastCommit, commit, last);
    }

    /// <summary>The stored answer of an earlier attempt has the time of that attempt.</summary>
    private static long? CommitOf(Answer answer) =>
        answer.Header("GrainDb-Idempotent-Replay") is null ? TimestampOf(answer) >> CounterBits : null;

    private static long? TimestampOf(Answer answer) =>
        long.TryParse(
            answer.Header("GrainDb-Commit-Timestamp"),
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture,
            out var timestamp
        )
            ? timestamp
            : null;

    /// <summary>
    /// The database read its clock at some moment between the request and the answer. An estimate that agrees with that
    /// stays, because a slow answer says little.
    /// </summary>
    private void Correct(long read, long sent)
    {
        var received = Elapsed;
        var origin = Volatile.Read(ref _origin);
        if (origin < read - received || origin > read - sent)
            Volatile.Write(ref _origin, read - received);
        Volatile.Write(ref _learnAt, received + LearnEveryMilliseconds);
    }
}
