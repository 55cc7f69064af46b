using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using GrainDb.Engine.Wal;
using GrainDb.Membership.Table;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Reads and writes the table's file: <c>{"checksum":"crc32 of the bytes of table","table":{…}}</c>. A write flushes a
/// temporary file and renames it, so on Unix readers need no lock: they find the old table or the new one. A missing or
/// damaged file is an error, never an empty table, because an empty table would let a second cluster form.
/// </summary>
/// <remarks>
/// .NET does not report a failed flush. That does no harm: after a crash of the machine no process is left that the
/// table could describe.
/// </remarks>
internal sealed class MembershipTableFile(string path)
{
    /// <summary>Enough for a table of 10 000 rows.</summary>
    private const int MaxBytes = 16 * 1024 * 1024;

    public string Path { get; } = path;

    public bool Exists => PathStatus.IsFile(Path);

    /// <exception cref="MembershipTableDamagedException">The file is missing or damaged.</exception>
    public MembershipTableContent Read()
    {
        byte[] bytes;
        try
        {
            using var handle = File.OpenHandle(
                Path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
            var length = RandomAccess.GetLength(handle);
            if (length is 0 or > MaxBytes)
                throw Damaged($"is {length} bytes long");
            bytes = new byte[length];
            for (var read = 0; read < bytes.Length; )
            {
                var count = RandomAccess.Read(handle, bytes.AsSpan(read), read);
                if (count == 0)
                    throw Damaged("ended early");
                read += count;
            }
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            throw Damaged("is missing", exception);
        }

        return Parse(bytes);
    }

    /// <summary>Replaces the table. The caller has the table's lock.</summary>
    public void Write(MembershipTableContent content)
    {
        var table = JsonSerializer.SerializeToUtf8Bytes(content, MembershipJson.Default.MembershipTableContent);
        var buffer = new ArrayBufferWriter<byte>(table.Length + 64);
        buffer.Write(Encoding.ASCII.GetBytes($"{{\"checksum\":\"{Crc32.HashToUInt32(table):x8}\",\"table\":"));
        buffer.Write(table);
        buffer.Write("}\n"u8);

        var temporary = Path + ".new"; // the lock allows one writer at a time
        using (
            var handle = File.OpenHandle(
                temporary,
                FileMode.Create,
                FileAccess.Write,
                FileShare.Read,
                FileOptions.None,
                buffer.WrittenCount
            )
        )
        {
            RandomAccess.Write(handle, buffer.WrittenSpan, 0);
            RandomAccess.FlushToDisk(handle);
        }

        FilesInUse.Repeat(() => File.Move(temporary, Path, overwrite: true));
    }

    private MembershipTableContent Parse(byte[] bytes)
    {
        try
        {
            using var document = JsonDocument.Parse(bytes);
            var table = document.RootElement.GetProperty("table"u8);
            var stated = document.RootElement.GetProperty("checksum"u8).GetString();
            var actual = $"{Crc32.HashToUInt32(JsonMarshal.GetRawUtf8Value(table)):x8}";
            if (stated != actual)
                throw Damaged($"has checksum {actual} instead of {stated}");
            var content = table.Deserialize(MembershipJson.Default.MembershipTableContent)
                ?? throw Damaged("holds no table");
            if (content.Format != MembershipTableContent.CurrentFormat)
                throw Damaged(
                    $"has format {content.Format}, but this version reads only {MembershipTableContent.CurrentFormat}"
                );
            return content;
        }
        catch (Exception exception)
            when (exception is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw Damaged("is not a membership table", exception);
        }
    }

    private MembershipTableDamagedException Damaged(string how, Exception? cause = null) =>
        new($"membership table {Path} {how}; stop all nodes that use it, delete it, and start them again", cause);
}
