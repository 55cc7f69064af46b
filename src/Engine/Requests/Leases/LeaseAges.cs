using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Leases;

/// <summary>
/// How old the renewals of a range's leases are at least, as steps: all renewals up to a version have a certain age.
/// That holds because versions have the order of the log. An age never shrinks, so outdated steps only prolong leases.
/// <c>docs/protocols/leases.md</c> has the bytes.
/// </summary>
internal sealed class LeaseAges
{
    private const byte Format = 1;
    private const int HeadBytes = 17;
    private const int StepBytes = 12;

    /// <summary>
    /// A step makes a renewal younger by at most a tenth of its age, and at most this. So the leases of an hour need
    /// fewer than 1 000 steps, however many they are.
    /// </summary>
    private static readonly TimeSpan WidestStep = TimeSpan.FromSeconds(5);

    // By rising version, and so by falling age.
    private readonly ulong[] _versions;
    private readonly uint[] _milliseconds;

    private LeaseAges(ulong[] versions, uint[] milliseconds) => (_versions, _milliseconds) = (versions, milliseconds);

    /// <summary>Gives every renewal the age zero.</summary>
    public static LeaseAges None { get; } = new([], []);

    public static LeaseAges Of(IEnumerable<(Timestamp Version, TimeSpan Age)> renewals)
    {
        var (versions, milliseconds) = (new Stack<ulong>(), new Stack<uint>());
        var step = TimeSpan.Zero;
        foreach (var (version, age) in renewals.OrderByDescending(renewal => renewal.Version.Value))
        {
            if (age - step <= TimeSpan.Zero || (age - step <= age / 10 && age - step <= WidestStep))
                continue;
            step = age;
            versions.Push(version.Value);
            milliseconds.Push((uint)Math.Min(age.TotalMilliseconds, uint.MaxValue));
        }

        return new([.. versions], [.. milliseconds]);
    }

    /// <summary>Reads the row. One of another <see cref="ILeaseLeader.History"/> or format tells nothing.</summary>
    public static LeaseAges Decode(ReadOnlySpan<byte> row, UInt128 history)
    {
        if (row.Length < HeadBytes || row[0] != Format || BinaryPrimitives.ReadUInt128LittleEndian(row[1..]) != history)
            return None;
        var count = (row.Length - HeadBytes) / StepBytes;
        var ages = new LeaseAges(new ulong[count], new uint[count]);
        for (var i = 0; i < count; i++)
        {
            var step = row[(HeadBytes + (i * StepBytes))..];
            ages._versions[i] = BinaryPrimitives.ReadUInt64LittleEndian(step);
            ages._milliseconds[i] = BinaryPrimitives.ReadUInt32LittleEndian(step[sizeof(ulong)..]);
        }

        return ages;
    }

    public byte[] Encode(UInt128 history)
    {
        var row = new byte[HeadBytes + (_versions.Length * StepBytes)];
        row[0] = Format;
        BinaryPrimitives.WriteUInt128LittleEndian(row.AsSpan(1), history);
        for (var i = 0; i < _versions.Length; i++)
        {
            var step = row.AsSpan(HeadBytes + (i * StepBytes));
            BinaryPrimitives.WriteUInt64LittleEndian(step, _versions[i]);
            BinaryPrimitives.WriteUInt32LittleEndian(step[sizeof(ulong)..], _milliseconds[i]);
        }

        return row;
    }

    public TimeSpan AgeOf(Timestamp renewal)
    {
        var found = Array.BinarySearch(_versions, renewal.Value);
        var index = found < 0 ? ~found : found;
        return index < _versions.Length ? TimeSpan.FromMilliseconds((long)_milliseconds[index]) : TimeSpan.Zero;
    }
}
