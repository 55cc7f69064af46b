using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Records;

/// <summary>
/// What became of a write with an id. It is the head of a <see cref="RangeRecordType.WriteWithId"/> record, and an
/// entry of a checkpoint:
/// <code>
/// u8  flags     1 the first key had a live version, 2 a repetition logged it, 4 a condition was false
/// u64 issued | u64 sender
/// u64 version   in a record only with flag 4; otherwise the version is the record's timestamp
/// </code>
/// </summary>
/// <param name="Id">The write.</param>
/// <param name="Version">
/// The commit timestamp. After a false condition: the version of its key, zero if the key did not exist.
/// </param>
/// <param name="Existed">Whether the first key had a live version before.</param>
/// <param name="IsRepetition">Whether a repetition logged it. Then the first attempt may still arrive.</param>
/// <param name="IsMismatch">Whether a condition was false, so that nothing was written.</param>
internal readonly record struct LoggedWrite(
    WriteId Id,
    Timestamp Version,
    bool Existed,
    bool IsRepetition,
    bool IsMismatch
)
{
    private const byte ExistedFlag = 1;
    private const byte RepetitionFlag = 2;
    private const byte MismatchFlag = 4;

    /// <summary>Reads the head of a record with this timestamp.</summary>
    /// <exception cref="InvalidDataException">The head is malformed.</exception>
    public static LoggedWrite ReadHead(PayloadReader input, Timestamp record)
    {
        var write = ReadId(input);
        return write with { Version = write.IsMismatch ? input.Timestamp() : record };
    }

    /// <summary>Reads an entry of a checkpoint.</summary>
    /// <exception cref="InvalidDataException">The entry is malformed.</exception>
    public static LoggedWrite ReadEntry(PayloadReader input) => ReadId(input) with { Version = input.Timestamp() };

    public void WriteHead(PayloadWriter output)
    {
        WriteFlagsAndId(output);
        if (IsMismatch)
            output.Timestamp(Version);
    }

    public void WriteEntry(PayloadWriter output)
    {
        WriteFlagsAndId(output);
        output.Timestamp(Version);
    }

    private static LoggedWrite ReadId(PayloadReader input)
    {
        var flags = input.Flags(ExistedFlag | RepetitionFlag | MismatchFlag);
        return new(
            new(input.Timestamp(), input.UInt64()),
            Timestamp.Zero,
            (flags & ExistedFlag) != 0,
            (flags & RepetitionFlag) != 0,
            (flags & MismatchFlag) != 0
        );
    }

    private void WriteFlagsAndId(PayloadWriter output)
    {
        output.Byte(
            (byte)((Existed ? ExistedFlag : 0) | (IsRepetition ? RepetitionFlag : 0) | (IsMismatch ? MismatchFlag : 0))
        );
        output.Timestamp(Id.Issued);
        output.UInt64(Id.Sender);
    }
}
