using System.Buffers;
using GrainDb.Shared.Writes;

namespace GrainDb.Interfaces.Transactions;

/// <summary>Collects the database's own <see cref="PackedWrites"/>. The keys must ascend. Not thread-safe.</summary>
internal sealed class PackedWritesBuilder(string keyspace)
{
    private static readonly string[] NoMediaType = [""];

    private readonly ArrayBufferWriter<byte> _rows = new();

    public int Count { get; private set; }

    /// <summary>The bytes of the rows.</summary>
    public int Length => _rows.WrittenCount;

    public bool IsFull => Count >= WriteFrame.MaxRows || Length >= WriteFrame.FullBytes;

    /// <summary>Adds a put without a media type, which never expires.</summary>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Add(new() { Key = key, Value = value });

    public void Delete(ReadOnlySpan<byte> key) => Add(new() { Key = key, IsDeletion = true });

    /// <summary>Returns the rows, and leaves the builder empty.</summary>
    /// <param name="writer">The id of the API key that writes; zero for none.</param>
    /// <exception cref="Errors.GrainDbException">There are no rows or too many, or they do not ascend.</exception>
    public PackedWrites Build(ulong writer = 0)
    {
        var rows = new PackedWrites(keyspace, NoMediaType, _rows.WrittenSpan.ToArray(), Count) { Writer = writer };
        _rows.ResetWrittenCount();
        Count = 0;
        return rows;
    }

    private void Add(FrameRow row)
    {
        row.Write(_rows.GetSpan(row.Length));
        _rows.Advance(row.Length);
        Count++;
    }
}
