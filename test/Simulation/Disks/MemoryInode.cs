namespace GrainDb.Simulation.Disks;

/// <summary>A file's content as programs see it, as the disk has it, and the changes between the two.</summary>
internal sealed class MemoryInode
{
    private const int SectorBytes = 512;

    private readonly List<Change> _unsynced = [];
    private Content _seen = new();
    private Content _durable = new();

    public int Length => _seen.Length;

    public ReadOnlySpan<byte> Bytes => _seen.Bytes;

    /// <summary>The last sync that had anything to write.</summary>
    public Flush LastFlush { get; private set; }

    public void Write(int offset, ReadOnlySpan<byte> bytes)
    {
        _seen.Write(offset, bytes);
        _unsynced.Add(new(offset, bytes.ToArray()));
    }

    public void SetLength(int length)
    {
        _seen.SetLength(length);
        _unsynced.Add(new(length, null));
    }

    public void Sync(bool isKnown = false)
    {
        var (start, end) = (int.MaxValue, 0);
        var dropped = _unsynced.FindAll(c => c.Dropped);
        foreach (var change in _unsynced)
        {
            if (change.Dropped)
                continue;
            change.Apply(_durable);
            foreach (var earlier in dropped)
                change.Overwrite(earlier);
            if (change.Bytes is { } written)
                (start, end) = (Math.Min(start, change.Position), Math.Max(end, change.Position + written.Length));
        }

        if (start < end)
            LastFlush = new(start, end, isKnown);
        _unsynced.RemoveAll(c => !c.Dropped);
    }

    /// <summary>The kernel marks the pages clean although they never reached the disk.</summary>
    public void FailSync() => _unsynced.ForEach(c => c.Dropped = true);

    public void FlipBit(int offset, int bit)
    {
        _seen.Bytes[offset] ^= (byte)(1 << bit);
        if (offset < _durable.Length)
            _durable.Bytes[offset] ^= (byte)(1 << bit);
    }

    public void Zero(int start, int end)
    {
        _seen.Bytes[start..end].Clear();
        _durable.Bytes[Math.Min(start, _durable.Length)..Math.Min(end, _durable.Length)].Clear();
    }

    public MemoryInode AfterPowerLoss(CrashOutcome outcome)
    {
        var content = _durable.Copy();
        foreach (var change in _unsynced)
        {
            if (change.Bytes is null)
            {
                if (outcome.KeepsMetadata())
                    change.Apply(content);
                continue;
            }

            for (var done = 0; done < change.Bytes.Length; )
            {
                var share = Math.Min(
                    change.Bytes.Length - done,
                    SectorBytes - ((change.Position + done) % SectorBytes)
                );
                var kept = outcome.KeptBytes(share);
                if (kept > 0)
                    content.Write(change.Position + done, change.Bytes.AsSpan(done, kept));
                done += share;
            }
        }

        return new()
        {
            _seen = content.Copy(),
            _durable = content,
            LastFlush = LastFlush with { IsKnown = false },
        };
    }

    private sealed record Change(int Position, byte[]? Bytes)
    {
        public bool Dropped { get; set; }

        /// <summary>A dropped write may have reached the disk, but not after a later one that was synced.</summary>
        public void Overwrite(Change earlier)
        {
            if (Bytes is null || earlier.Bytes is null)
                return;
            var start = Math.Max(Position, earlier.Position);
            var end = Math.Min(Position + Bytes.Length, earlier.Position + earlier.Bytes.Length);
            if (start < end)
                Array.Copy(Bytes, start - Position, earlier.Bytes, start - earlier.Position, end - start);
        }

        public void Apply(Content content)
        {
            if (Bytes is null)
                content.SetLength(Position);
            else
                content.Write(Position, Bytes);
        }
    }

    private sealed class Content
    {
        private byte[] _array = [];

        public int Length { get; private set; }

        public Span<byte> Bytes => _array.AsSpan(0, Length);

        public void Write(int offset, ReadOnlySpan<byte> bytes)
        {
            if (offset + bytes.Length > Length)
                SetLength(offset + bytes.Length);
            bytes.CopyTo(_array.AsSpan(offset));
        }

        public void SetLength(int length)
        {
            if (length > _array.Length)
                Array.Resize(ref _array, Math.Max(length, _array.Length * 2));
            if (length < Length)
                _array.AsSpan(length, Length - length).Clear();
            Length = length;
        }

        public Content Copy() => new() { _array = Bytes.ToArray(), Length = Length };
    }
}
