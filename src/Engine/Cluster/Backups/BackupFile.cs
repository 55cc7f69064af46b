using System.Buffers.Binary;
using System.Security.Cryptography;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Reads one backup. It keeps no file open. Damage is an <see cref="InvalidDataException"/> that names the file, and
/// nothing of its content. Blocks.
/// </summary>
internal sealed class BackupFile
{
    private readonly Func<IBackupSource> _open;

    /// <summary>Reads and checks the manifest.</summary>
    public BackupFile(IWalFileSystem files, string path)
        : this(Path.GetFileName(path), () => new FileSource(files.OpenRead(path))) { }

    internal BackupFile(string fileName, Func<IBackupSource> open)
    {
        (FileName, _open) = (fileName, open);
        using var file = open();
        Manifest = ReadManifest(file);
    }

    /// <summary>The file's name, without its directory.</summary>
    public string FileName { get; }

    internal string Name => Path.GetFileNameWithoutExtension(FileName);

    /// <summary>What it holds.</summary>
    public BackupManifest Manifest { get; }

    /// <summary>Reads the blocks of all parts. Reading them to the end verifies the file.</summary>
    public IEnumerable<byte[]> ReadBlocks() => Manifest.Parts.SelectMany(ReadBlocks);

    /// <summary>
    /// Reads the blocks of a part. Each is checked before it is returned, and all together after the last one.
    /// </summary>
    public IEnumerable<byte[]> ReadBlocks(BackupPart part)
    {
        using var file = _open();
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var end = part.Blocks.Offset + part.Blocks.Length;
        for (var at = part.Blocks.Offset; at < end; )
        {
            var header = Read(file, at, BackupFormat.BlockHeaderBytes, end);
            var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
            if (length == 0 || length > Math.Min(end - at - header.Length, BackupFormat.MaxBlockBytes))
                throw Damaged($"the block at byte {at} has a wrong length");
            var block = Read(file, at + header.Length, (int)length, end);
            if (Crc32C.Compute(block) != BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(sizeof(uint))))
                throw Damaged($"the block at byte {at} has a wrong checksum");
            hash.AppendData(header);
            hash.AppendData(block);
            at += header.Length + length;
            yield return block;
        }

        RequireHash(part.Blocks, hash);
    }

    internal void RequireHash(BackupExtent blocks, IncrementalHash hash)
    {
        if (Convert.ToHexStringLower(hash.GetHashAndReset()) != blocks.Sha256)
            throw Damaged($"the blocks from byte {blocks.Offset} on are not those of its manifest");
    }

    internal void ReadExactly(long offset, Span<byte> destination)
    {
        using var file = _open();
        Read(file, offset, destination, upTo: offset + destination.Length);
    }

    internal InvalidDataException Damaged(string why) => new($"{FileName} is damaged: {why}");

    private BackupManifest ReadManifest(IBackupSource file)
    {
        var trailerAt = file.Length - BackupFormat.TrailerBytes;
        var trailer = trailerAt < BackupFormat.Header.Length ? [] : Read(file, trailerAt, BackupFormat.TrailerBytes);
        if (!trailer.AsSpan().EndsWith(BackupFormat.End))
            throw new InvalidDataException(
                $"{FileName} is cut short, damaged at its end, or no backup: it lacks the end mark"
            );
        if (!BackupFormat.IsHeader(Read(file, 0, BackupFormat.Header.Length)))
            throw new InvalidDataException(
                $"{FileName} is damaged at its beginning, or a newer version of the program wrote it"
            );
        var length = BinaryPrimitives.ReadUInt32LittleEndian(trailer);
        if (length > Math.Min(trailerAt, BackupFormat.MaxBlockBytes))
            throw Damaged("its manifest has a wrong length");
        var json = Read(file, trailerAt - length, (int)length);
        if (!SHA256.HashData(json).AsSpan().SequenceEqual(trailer.AsSpan(sizeof(uint), SHA256.HashSizeInBytes)))
            throw Damaged("its manifest has a wrong checksum");
        if (ManifestCodec.Decode(json) is not { } manifest)
            throw new InvalidDataException(
                $"the manifest of {FileName} has its checksum, but cannot be read; a newer program may have written it"
            );
        long end = BackupFormat.Header.Length;
        foreach (var part in manifest.Parts)
        {
            if (
                part.Blocks.Offset != end
                || part.Blocks.Length < 0
                || part.HistoryFrom > manifest.Timestamp
                || !AreBounds(part.Starts)
            )
                throw Damaged("its manifest contradicts itself");
            end += part.Blocks.Length;
        }

        return end == trailerAt - length
            ? manifest
            : throw Damaged($"its blocks end at byte {trailerAt - length}, and its manifest says {end}");
    }

    private static bool AreBounds(IReadOnlyList<byte[]> starts) =>
        starts is [[], ..]
        && starts.Zip(starts.Skip(1)).All(pair => pair.First.AsSpan().SequenceCompareTo(pair.Second) < 0);

    private byte[] Read(IBackupSource file, long offset, int length, long upTo = 0)
    {
        var bytes = new byte[length];
        Read(file, offset, bytes, upTo);
        return bytes;
    }

    private void Read(IBackupSource file, long offset, Span<byte> destination, long upTo)
    {
        if (file.Read(offset, destination, upTo) != destination.Length)
            throw new InvalidDataException($"{FileName} is cut short before byte {offset + destination.Length}");
    }

    private sealed class FileSource(IWalFile file) : IBackupSource
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination, long upTo) => file.Read(offset, destination);

        public void Dispose() => file.Dispose();
    }
}
