namespace GrainDb.Engine.Wal;

/// <summary>Stands in for a hard link where there is none.</summary>
internal static class FileCopy
{
    private const int BufferBytes = 64 << 10;

    public static void Make(IWalFileSystem files, string from, string to)
    {
        using var source = files.OpenRead(from);
        using var target = files.Create(to);
        var buffer = new byte[BufferBytes];
        for (var offset = 0L; source.Read(offset, buffer) is > 0 and var read; offset += read)
            target.Write(offset, buffer.AsSpan(0, read));
        target.Sync();
    }
}
