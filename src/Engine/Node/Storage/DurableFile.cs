using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Reads and atomically replaces small files. A new version gets a temporary name, fsync, its final name, and an fsync
/// of the directory.
/// </summary>
internal static class DurableFile
{
    public static byte[] ReadAll(IWalFileSystem files, string path)
    {
        using var file = files.OpenRead(path);
        var bytes = new byte[file.Length];
        var read = 0;
        while (read < bytes.Length)
        {
            var count = file.Read(read, bytes.AsSpan(read));
            if (count == 0)
                throw new WalCorruptionException(path, read, "the file was truncated while it was being read");
            read += count;
        }

        return bytes;
    }

    public static void Replace(IWalFileSystem files, string path, ReadOnlySpan<byte> content)
    {
        var temporary = path + ".tmp";
        if (files.FileExists(temporary))
            files.Delete(temporary);
        using (var file = files.Create(temporary))
        {
            file.Write(0, content);
            if (!StorageFaults.RenameBeforeSync)
                file.Sync();
        }

        files.Rename(temporary, path);
        files.SyncDirectory(Path.GetDirectoryName(path)!);
    }
}
