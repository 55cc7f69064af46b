using System.Security.Cryptography;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Writes a backup into a file, part by part. The file is no backup before <see cref="Finish"/>. Blocks.
/// </summary>
public sealed class BackupWriter : IDisposable
{
    /// <summary>One sync of everything at the end would stall the logs on the same disk.</summary>
    private const int SyncEveryBytes = 8 << 20;

    private readonly IWalFile _file;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _partStart = BackupFormat.Header.Length;
    private long _end = BackupFormat.Header.Length;
    private long _unsynced;

    internal BackupWriter(IWalFile file) => _file = file;

    /// <summary>Adds a block of versions to the present part. Ignores an empty one.</summary>
    public void Append(ReadOnlySpan<byte> versions)
    {
        if (versions.IsEmpty)
            return;
        ArgumentOutOfRangeException.ThrowIfGreaterThan(versions.Length, BackupFormat.MaxBlockBytes, nameof(versions));
        var header = new PayloadWriter();
        header.Int32(versions.Length);
        header.UInt32(Crc32C.Compute(versions));
        Write(header.Written);
        Write(versions);
        if (_unsynced < SyncEveryBytes)
            return;
        _file.SyncData();
        _unsynced = 0;
    }

    /// <summary>Drops the blocks of the present part.</summary>
    public void RestartPart()
    {
        _hash.GetHashAndReset();
        _file.SetLength(_end = _partStart);
    }

    /// <summary>Ends the present part, and begins the next one.</summary>
    public BackupExtent EndPart()
    {
        var extent = new BackupExtent(_partStart, _end - _partStart, Convert.ToHexStringLower(_hash.GetHashAndReset()));
        _partStart = _end;
        return extent;
    }

    /// <summary>Writes the manifest, and makes the content durable.</summary>
    public void Finish(BackupManifest manifest)
    {
        var json = ManifestCodec.Encode(manifest);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(json.Length, BackupFormat.MaxBlockBytes, nameof(manifest));
        var tail = new PayloadWriter();
        tail.Bytes(json);
        tail.Int32(json.Length);
        tail.Bytes(SHA256.HashData(json));
        tail.Bytes(BackupFormat.End);
        _file.Write(0, BackupFormat.Header);
        _file.Write(_end, tail.Written);
        _file.Sync();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _file.Dispose();
        _hash.Dispose();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        _file.Write(_end, bytes);
        _hash.AppendData(bytes);
        _end += bytes.Length;
        _unsynced += bytes.Length;
    }
}
