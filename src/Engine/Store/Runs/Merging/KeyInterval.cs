namespace GrainDb.Engine.Runs;

/// <summary>The keys from a start up to an end, both included. Without an end, all later ones.</summary>
internal sealed record KeyInterval(byte[] Start, byte[]? End)
{
    public static readonly KeyInterval All = new([], End: null);

    public bool Touches(RunFile file) => Touches(new KeyInterval(file.FirstKey, file.LastKey));

    public bool Touches(KeyInterval other) => !EndsBefore(other.Start) && !other.EndsBefore(Start);

    /// <summary>The smallest interval that has both.</summary>
    public KeyInterval With(KeyInterval other) =>
        new(
            Start.AsSpan().SequenceCompareTo(other.Start) < 0 ? Start : other.Start,
            other.End is null || EndsBefore(other.End) ? other.End : End
        );

    private bool EndsBefore(byte[] key) => End is not null && End.AsSpan().SequenceCompareTo(key) < 0;
}
