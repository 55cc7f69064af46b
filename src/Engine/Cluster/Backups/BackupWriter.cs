using System.Security.Cryptography;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Writes a backup into a file, part by part. The file is no backup before <see cref="Finish"/>. Blocks.
/// </summary>
internal sealed class BackupWriter : IDisposable
{
    private readonly IBackupSink? _sink;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _partStart = BackupFormat.Header.Length;
    private long _end = BackupFormat.Header.Length;
    private bool _hasHeader;

    /// <summary>Without a sink it only computes hashes.</summary>
    internal BackupWriter(IBackupSink? sink) => _sink = sink;

    /// <summary>The hash of the present part so far.</summary>
    internal string PartHash => Convert.ToHexStringLower(_hash.GetCurrentHash());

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
    }

    /// <summary>Drops the blocks of the present part.</summary>
    public void RestartPart()
    {
        _hash.GetHashAndReset();
        _end = _partStart;
        _sink?.Rewind();
    }

    /// <summary>Ends the present part, and begins the next one.</summary>
    public BackupExtent EndPart()
    {
        var extent = new BackupExtent(_partStart, _end - _partStart, Convert.ToHexStringLower(_hash.GetHashAndReset()));
        _partStart = _end;
        _sink?.Mark();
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
        Write(tail.Written);
        _sink?.Finish();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _sink?.Dispose();
        _hash.Dispose();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        if (!_hasHeader)
        {
            _sink?.Write(BackupFormat.Header);
            _sink?.Mark();
            _hasHeader = true;
        }

        _sink?.Write(bytes);
        _hash.AppendData(bytes);
        _end += bytes.Length;
    }
}
