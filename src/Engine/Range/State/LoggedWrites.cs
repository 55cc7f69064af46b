using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.State;

/// <summary>
/// What a range remembers of writes with ids. A repetition may follow any other attempt. A first attempt is sent once,
/// so it can only follow a repetition that has overtaken it. Repetitions are rare, and have a memory of their own: so a
/// first attempt nearly always looks into an empty one, and a flood of writes does not push them out. The owner
/// synchronizes.
/// </summary>
internal sealed class LoggedWrites(int maxCount)
{
    private readonly RecentWriteIds _first = new(maxCount);
    private readonly RecentWriteIds _repeated = new(maxCount);

    public int Count => _first.Count + _repeated.Count;

    /// <summary>Adds the write of a record with this timestamp.</summary>
    public void Apply(in LoggedWrite write, Timestamp now)
    {
        Expire(now);
        Add(write);
    }

    /// <summary>Adds a write of a checkpoint.</summary>
    public void Add(in LoggedWrite write) => (write.IsRepetition ? _repeated : _first).Add(write);

    /// <summary>Sets what a checkpoint had forgotten, before its writes are added.</summary>
    public void Restore(Timestamp firstUpTo, Timestamp repeatedUpTo)
    {
        _first.Restore(firstUpTo);
        _repeated.Restore(repeatedUpTo);
    }

    /// <summary>Removes the writes that have expired when a record with this timestamp is applied.</summary>
    public void Expire(Timestamp now)
    {
        _first.Expire(now);
        _repeated.Expire(now);
    }

    /// <summary>Returns what another attempt of a write has logged; null if none is remembered.</summary>
    public LoggedWrite? Find(WriteId id, bool isRepetition) =>
        _repeated.Find(id) ?? (isRepetition ? _first.Find(id) : null);

    /// <summary>Whether another attempt may be in the log although <see cref="Find"/> finds none.</summary>
    public bool MayHaveForgotten(WriteId id, bool isRepetition) =>
        id.Issued <= _repeated.ForgottenUpTo || (isRepetition && id.Issued <= _first.ForgottenUpTo);

    public LoggedWritesCapture Capture() =>
        new(_first.ForgottenUpTo, _repeated.ForgottenUpTo, _first.Capture().Concat(_repeated.Capture()));
}

/// <summary>The <see cref="LoggedWrites"/> at one moment.</summary>
/// <param name="FirstForgottenUpTo">See <see cref="RecentWriteIds.ForgottenUpTo"/>, of first attempts.</param>
/// <param name="RepeatedForgottenUpTo">The same of repetitions.</param>
/// <param name="Writes">The first attempts and then the repetitions, each oldest first.</param>
internal sealed record LoggedWritesCapture(
    Timestamp FirstForgottenUpTo,
    Timestamp RepeatedForgottenUpTo,
    IEnumerable<LoggedWrite> Writes
)
{
    public static LoggedWritesCapture Empty { get; } = new(Timestamp.Zero, Timestamp.Zero, []);

    public bool HasForgotten => !FirstForgottenUpTo.IsZero || !RepeatedForgottenUpTo.IsZero;
}
