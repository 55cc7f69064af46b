using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The bytes of a run's file, which a <see cref="RangeRecordType.RunFile"/> record has brought. They are read in memory
/// like a file, until a flush copies them to the disk.
/// </summary>
/// <remarks>
/// The code that reads runs also reads an image, so there is no third kind of layer, and applying the record freezes no
/// table. The leader encodes the file, and not the indexer, because it must check each entry anyway.
/// </remarks>
internal sealed class RunImage(byte[] bytes) : IWalFile
{
    public ReadOnlySpan<byte> Bytes => bytes;

    public string Path => "a run in the log";

    public long Length => bytes.Length;

    /// <summary>The payload of the record: the file as a manifest describes it, and then its bytes.</summary>
    public static byte[] Encode(RunFile file, ReadOnlySpan<byte> image)
    {
        var head = new PayloadWriter();
        file.Encode(head);
        return [.. head.Written, .. image];
    }

    /// <summary>Returns the file of a record, with a copy of its bytes. It has no number yet.</summary>
    /// <exception cref="InvalidDataException">The payload is malformed.</exception>
    public static RunFile Decode(ReadOnlyMemory<byte> payload)
    {
        var from = new PayloadReader(payload, "record of a run's file");
        var file = RunFile.Decode(from);
        if (file.Bytes != from.Rest.Length)
            throw from.Bad($"the file has {from.Rest.Length} bytes, but its description says {file.Bytes}");
        return file with { Image = new(from.Rest.ToArray()) };
    }

    /// <summary>Adds the versions of a file that is in memory to a table.</summary>
    public static void Apply(RunFile file, MvccStore to)
    {
        var image = file.Image!;
        var blocks = EntriesOf(file.Root).SelectMany(section => EntriesOf(section.Handle));
        foreach (var entry in blocks.SelectMany(block => EntriesOf(block.Handle)))
        {
            var version = entry.Version;
            var value = entry.IsApart ? entry.Handle.ReadFrom(image) : version.Value;
            to.Apply(entry.Key.Span, version.Timestamp, version.IsTombstone, version.ExpiresAt, value.Span);
        }

        IEnumerable<BlockEntry> EntriesOf(BlockHandle handle) => RunBlock.Of(handle.ReadFrom(image)).Entries();
    }

    public int Read(long offset, Span<byte> destination)
    {
        var part = Bytes[(int)Math.Min(offset, Length)..];
        part = part[..Math.Min(part.Length, destination.Length)];
        part.CopyTo(destination);
        return part.Length;
    }

    public void Dispose() { }

    void IWalFile.Write(long offset, ReadOnlySpan<byte> source) => throw new NotSupportedException();

    void IWalFile.Preallocate(long length) => throw new NotSupportedException();

    void IWalFile.SetLength(long length) => throw new NotSupportedException();

    void IWalFile.SyncData() => throw new NotSupportedException();

    void IWalFile.Sync() => throw new NotSupportedException();
}
