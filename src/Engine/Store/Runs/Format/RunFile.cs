using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>One immutable file of a run, as a manifest describes it.</summary>
/// <param name="Id">Its number in the replica's directory.</param>
/// <param name="Root">The block that lists its sections.</param>
/// <param name="Sections">How many those are.</param>
/// <param name="FirstKey">The key of its first version.</param>
/// <param name="LastKey">The key of its last version, whose chain may go on in the next file.</param>
/// <param name="LastTimestamp">The timestamp of that version.</param>
/// <param name="Summary">Of all its versions.</param>
/// <param name="Keys">Its different keys.</param>
internal sealed record RunFile(
    long Id,
    BlockHandle Root,
    int Sections,
    byte[] FirstKey,
    byte[] LastKey,
    Timestamp LastTimestamp,
    VersionSummary Summary,
    int Keys,
    int Versions
)
{
    /// <summary>Its bytes, if it is not on disk yet.</summary>
    public RunImage? Image { get; init; }

    public long Bytes => Root.Offset + Root.StoredBytes + RunFooter.Bytes;

    public static RunFile Decode(PayloadReader from) =>
        new(
            from.Int64(),
            BlockHandle.Decode(from.Bytes(BlockHandle.Bytes).Span),
            from.Int32(),
            from.Sized().ToArray(),
            from.Sized().ToArray(),
            from.Timestamp(),
            VersionSummary.Decode(from.Bytes(VersionSummary.Bytes).Span),
            from.Int32(),
            from.Int32()
        );

    public void Encode(PayloadWriter to)
    {
        to.Int64(Id);
        Root.Encode(to);
        to.Int32(Sections);
        to.Sized(FirstKey);
        to.Sized(LastKey);
        to.Timestamp(LastTimestamp);
        Summary.Encode(to);
        to.Int32(Keys);
        to.Int32(Versions);
    }

    public bool BeginsBefore(ReadOnlySpan<byte> key) => key.SequenceCompareTo(FirstKey) > 0;

    public bool EndsBefore(ReadOnlySpan<byte> key) => key.SequenceCompareTo(LastKey) > 0;
}
