namespace GrainDb.Engine.Memory;

/// <summary>What one replica counts at its node's <see cref="MemoryGuard"/>. The owner synchronizes.</summary>
/// <param name="guard">The node's guard.</param>
/// <param name="part">What the memory is used for.</param>
internal sealed class MemoryAccount(MemoryGuard guard, MemoryPart part)
{
    private long _reserved;
    private bool _isClosed;

    /// <summary>The bytes that count now, without a reservation.</summary>
    public long Bytes { get; private set; }

    internal bool HasReservation => _reserved > 0;

    /// <summary>Counts so many bytes from now on. Takes no lock, and allocates nothing.</summary>
    public void Set(long bytes)
    {
        if (bytes == Bytes || _isClosed)
            return;
        guard.Add(part, bytes - Bytes);
        Bytes = bytes;
    }

    /// <summary>Reserves room for a state that is about to be loaded, unless this account already has.</summary>
    /// <returns>False if it does not fit now; see <see cref="MemoryGuard.AskForRoom"/>.</returns>
    public bool TryReserve(long bytes)
    {
        if (_reserved > 0 || _isClosed)
            return true;
        if (!guard.TryReserve(bytes))
            return false;
        _reserved = bytes;
        return true;
    }

    /// <summary>Ends a reservation, if there is one.</summary>
    public void Release()
    {
        guard.Add(MemoryPart.Loading, -_reserved);
        _reserved = 0;
    }

    /// <summary>Counts nothing from now on, whatever late work sets.</summary>
    public void Close()
    {
        Release();
        Set(0);
        _isClosed = true;
    }
}
