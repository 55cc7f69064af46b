using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups;

/// <summary>What a store allows in one upload.</summary>
/// <param name="Store">Its name, for messages.</param>
/// <param name="MaxParts">The most parts of one object.</param>
/// <param name="MustUseAllParts">Whether completing may fail if the store has a part that the request omits.</param>
/// <param name="MayGrowOnce">Whether the store has room for the parts of only two whole uploads under one name.</param>
internal sealed record PartRules(string Store, int MaxParts, bool MustUseAllParts, bool MayGrowOnce)
{
    public const int MaxSize = 128 << 20;

    private const int MinSize = 8 << 20;

    /// <summary>
    /// Some stores, such as Cloudflare's R2, need equal parts, so their size is chosen beforehand. It allows four times
    /// the expected bytes.
    /// </summary>
    public int SizeFor(long expectedBytes) => (int)Math.Clamp(4 * expectedBytes / MaxParts, MinSize, MaxSize);

    /// <summary>What the next upload must expect when a backup has outgrown parts of this size.</summary>
    public long ExpectedAfter(int size) => (long)MaxParts * (MayGrowOnce ? MaxSize : size);
}

/// <summary>One piece of an upload. Its number begins at 1, and comes again after a rewind.</summary>
internal sealed record UploadPart(int Number, byte[] Buffer, int Length, byte[] Md5)
{
    /// <summary>Each attempt to send the part needs a stream of its own.</summary>
    public MemoryStream Open() => new(Buffer, 0, Length, writable: false);
}

/// <summary>
/// Cuts a backup into the parts of an upload, which Azure calls blocks. It holds at most two in memory: the present
/// one, and the beginning of the one with the mark.
/// </summary>
/// <param name="key">The object, for messages.</param>
/// <param name="rules">The store's bounds.</param>
/// <param name="expectedBytes">Chooses the size of the parts.</param>
/// <param name="send">Uploads a part, and returns the tag by which the completion names it.</param>
internal sealed class BucketParts(string key, PartRules rules, long expectedBytes, Func<UploadPart, string> send)
    : IBackupSink
{
    private readonly int _size = rules.SizeFor(expectedBytes);
    private readonly MemoryStream _present = new();
    private readonly List<string> _tags = [];
    private int _highestNumber;
    private int _markedPart;
    private int _markedLength;
    private byte[] _beforeMark = [];

    /// <summary>The tags of the parts that make up the backup, in their order.</summary>
    public IReadOnlyList<string> Tags => _tags;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_present.Length == _size)
                Send();
            var length = (int)_present.Length;
            var count = Math.Min(bytes.Length, _size - length);
            if (length + count > _size / 8)
                _present.Capacity = _size; // doubling would overshoot
            _present.Write(bytes[..count]);
            bytes = bytes[count..];
        }
    }

    public void Mark() => (_markedPart, _markedLength, _beforeMark) = (_tags.Count, (int)_present.Length, []);

    public void Rewind()
    {
        if (_tags.Count > _markedPart)
        {
            _tags.RemoveRange(_markedPart, _tags.Count - _markedPart);
            _present.SetLength(0);
            _present.Write(_beforeMark);
        }

        _present.SetLength(_markedLength);
    }

    public void Finish()
    {
        // A new part replaces a dropped one with the same number. Those above the last number stay in the store.
        if (rules.MustUseAllParts && _highestNumber > _tags.Count + 1)
            throw new PartsLeftOverException();
        Send();
    }

    public void Dispose() => _present.Dispose();

    [SuppressMessage("Security", "CA5351", Justification = "Content-MD5 is the checksum that all stores verify")]
    private void Send()
    {
        if (_tags.Count == rules.MaxParts && _size < PartRules.MaxSize)
            throw new UploadTooSmallException(rules.ExpectedAfter(_size));
        if (_tags.Count == rules.MaxParts)
            throw new IOException(
                $"{key} is above {((long)rules.MaxParts * _size) >> 30} GiB, "
                    + $"the most for one backup in {rules.Store}; back up to a directory"
            );
        var (bytes, length) = (_present.GetBuffer(), (int)_present.Length);
        if (_tags.Count == _markedPart)
            _beforeMark = bytes[.._markedLength];
        _tags.Add(send(new(_tags.Count + 1, bytes, length, MD5.HashData(bytes.AsSpan(0, length)))));
        _highestNumber = Math.Max(_highestNumber, _tags.Count);
        _present.SetLength(0);
    }
}
