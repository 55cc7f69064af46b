using System.Collections.Concurrent;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>
/// The free space on the volume of a data directory, and what of it is reserved for copies of ranges. A reservation
/// belongs to the directory of a replica, and shrinks as that fills.
/// </summary>
/// <remarks>
/// A reservation is only a number in memory, so a leader that dies leaves nothing behind. A file of that size would
/// outlast a restart, but the copy needs the same bytes while it is written, and a crash would leave the file to clean
/// up.
/// </remarks>
/// <param name="files">Access to the volume.</param>
/// <param name="directory">The data directory.</param>
/// <param name="needed">
/// Free bytes below which the logs refuse writes: with less, a write of the largest size might not fit above
/// the reserves.
/// </param>
/// <param name="segmentBytes">The largest segment. A log allocates one before it fills it.</param>
internal sealed class DiskRoom(IWalFileSystem files, string directory, Func<long> needed, long segmentBytes)
{
    /// <summary>A reservation ends if its copy has not grown in so many measurements. Its leader may be gone.</summary>
    public const int MaxIdleRounds = 60;

    // Changed under the gate.
    private readonly ConcurrentDictionary<string, Reservation> _reserved = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private volatile string? _fullReason;
    private long _freeBytes;

    private sealed record Reservation(long Bytes, long Written, int IdleRounds);

    public string Directory => directory;

    /// <summary>Why writes are refused, with directory and sizes; null while there is enough space.</summary>
    public string? FullReason => _fullReason;

    /// <summary>As last measured, reserved bytes included.</summary>
    public long FreeBytes => Volatile.Read(ref _freeBytes);

    /// <summary>Measures the free space, and ends reservations that are used up or idle.</summary>
    /// <exception cref="IOException">The volume does not report its free space.</exception>
    public void Measure()
    {
        EndReservations();
        var free = files.FreeBytes(directory);
        var least = needed();
        var reserved = ReservedBeside(directory, harmless: free - least);
        Volatile.Write(ref _freeBytes, free);
        _fullReason =
            free - reserved >= least
                ? null
                : $"the disk of {directory} is full: {Describe(free, reserved)}, writes need {least}";
    }

    /// <summary>
    /// The bytes that a directory may take: those that are free, and not reserved for another one. Where that is
    /// plenty, it may be too little by what the copies have written since the last measurement.
    /// </summary>
    /// <exception cref="IOException">The volume does not report its free space.</exception>
    public long FreeFor(string owner)
    {
        var free = files.FreeBytes(owner);
        return free - ReservedBeside(owner, harmless: free - needed() - segmentBytes);
    }

    /// <summary>The bytes that a directory may take without making the disk full; negative if it is full.</summary>
    /// <exception cref="IOException">The volume does not report its free space.</exception>
    public long SpareFor(string owner) => FreeFor(owner) - needed();

    /// <summary>Reserves what a replica's directory lacks to have so many bytes.</summary>
    /// <returns>Why the node could not take writes afterwards; null if the room is reserved.</returns>
    /// <exception cref="IOException">The volume does not report its free space.</exception>
    public string? TryReserve(string owner, long bytes)
    {
        lock (_gate)
        {
            _reserved.TryRemove(owner, out _);
            var written = SizeOf(owner);
            if (written >= bytes)
                return null;
            if (CheckRoom(bytes - written) is { } reason)
                return reason;
            _reserved[owner] = new Reservation(bytes, written, IdleRounds: 0);
            return null;
        }
    }

    /// <summary>Why so many more bytes could not be reserved now; null if they could.</summary>
    /// <exception cref="IOException">The volume does not report its free space.</exception>
    public string? CheckRoom(long bytes)
    {
        var (free, wanted) = (files.FreeBytes(directory), bytes + Math.Min(bytes, segmentBytes) + needed());
        var reserved = ReservedBeside(directory, harmless: free - wanted);
        return free - reserved >= wanted
            ? null
            : $"a copy of {bytes} bytes needs {wanted} on the disk of {directory}, and {Describe(free, reserved)}";
    }

    public void Release(string owner)
    {
        lock (_gate)
            _reserved.TryRemove(owner, out _);
    }

    private static string Describe(long free, long reserved) =>
        reserved == 0 ? $"{free} bytes are free" : $"{free} bytes are free, {reserved} of them reserved for copies";

    private void EndReservations()
    {
        lock (_gate)
        {
            foreach (var (owner, reservation) in _reserved)
            {
                var written = SizeOf(owner);
                var idle = written > reservation.Written ? 0 : reservation.IdleRounds + 1;
                if (written >= reservation.Bytes || idle >= MaxIdleRounds)
                    _reserved.TryRemove(owner, out _);
                else
                    _reserved[owner] = new(reservation.Bytes, Math.Max(written, reservation.Written), idle);
            }
        }
    }

    /// <summary>
    /// Looks at the directories only if their last known sizes leave more reserved than is harmless. A restore has a
    /// reservation for each of its ranges, and each of those asks.
    /// </summary>
    private long ReservedBeside(string owner, long harmless)
    {
        var known = Sum((_, reservation) => reservation.Written);
        return known <= harmless ? known : Sum((other, _) => SizeOf(other));

        long Sum(Func<string, Reservation, long> written) =>
            _reserved
                .Where(other => other.Key != owner)
                .Sum(other => Math.Max(0, other.Value.Bytes - written(other.Key, other.Value)));
    }

    private long SizeOf(string owner)
    {
        var bytes = 0L;
        try
        {
            foreach (var name in files.DirectoryExists(owner) ? files.ListFiles(owner) : [])
            {
                using var file = files.OpenRead(Path.Combine(owner, name));
                bytes += file.Length;
            }
        }
        catch (IOException)
        {
            // A file was renamed or deleted meanwhile. Counting too little only keeps more room.
        }

        return bytes;
    }
}
