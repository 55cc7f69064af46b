using GrainDb.Engine.Records;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The end of a run's file. Readers go by the manifest; with this, a file can also be read without one.
/// </summary>
internal static class RunFooter
{
    public const int Bytes = BlockHandle.Bytes + sizeof(ushort) + 8;

    private const int Version = 1;

    public static byte[] Of(BlockHandle root)
    {
        var footer = new PayloadWriter();
        root.Encode(footer);
        footer.UInt16(Version);
        footer.Bytes("GRDBRUN\n"u8);
        return footer.ToArray();
    }
}
