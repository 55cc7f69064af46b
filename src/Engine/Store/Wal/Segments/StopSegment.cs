namespace GrainDb.Engine.Wal;

/// <summary>
/// A file that releases up to 0.3.0 take for the last segment of a log, written by a newer program. So they refuse to
/// open the log, and change none of its files. Later releases ignore it.
/// </summary>
internal static class StopSegment
{
    private const ushort UnknownVersion = 4;

    public static string Name { get; } = WalFileNames.Segment(new(ulong.MaxValue));

    public static byte[] Content()
    {
        var bytes = new byte[SegmentHeader.Bytes];
        default(SegmentHeader).Encode(bytes, UnknownVersion);
        return bytes;
    }
}
