using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>Collects the entries of one <see cref="RunBlock"/> after the other.</summary>
internal sealed class BlockBuilder
{
    private readonly PayloadWriter _bytes = new();
    private readonly List<int> _ends = [];

    public int Count => _ends.Count;

    public int Length => _bytes.Length;

    public VersionSummary Summary { get; private set; } = VersionSummary.Empty;

    public void Add(
        ReadOnlySpan<byte> key,
        Timestamp at,
        int flags,
        Timestamp expiresAt,
        ReadOnlySpan<byte> value,
        VersionSummary summary
    )
    {
        _bytes.Timestamp(at);
        _bytes.UInt16(key.Length);
        _bytes.Byte((byte)(flags | (expiresAt.IsZero ? 0 : RunBlock.Expires)));
        _bytes.Bytes(key);
        if (!expiresAt.IsZero)
            _bytes.Timestamp(expiresAt);
        _bytes.Bytes(value);
        _ends.Add(_bytes.Length);
        Summary = Summary.With(summary);
    }

    /// <summary>Returns the block. It is valid until <see cref="Clear"/>, which must follow.</summary>
    public ReadOnlySpan<byte> Finish()
    {
        foreach (var end in _ends)
            _bytes.Int32(end);
        _bytes.Int32(Count);
        return _bytes.Written;
    }

    public void Clear()
    {
        _bytes.Clear();
        _ends.Clear();
        Summary = VersionSummary.Empty;
    }
}
