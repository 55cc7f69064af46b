namespace GrainDb.LoadTool.Workloads;

/// <summary>
/// The values of the workloads: the key, a colon, a counter in hex, then filler. So a read can tell another key's value
/// and a value of the wrong length from its own.
/// </summary>
internal static class ValueFormat
{
    private const int CounterAt = KeyFormat.Length + 1;
    private const int CounterDigits = 16;

    /// <summary>Smallest value that holds the key.</summary>
    public const int MinBytes = KeyFormat.Length;

    /// <summary>Fills a value with printable characters that do not compress.</summary>
    public static void Fill(Span<byte> value, Random random)
    {
        // Eight characters from each step of a generator (Marsaglia's xorshift), because every put needs new ones.
        var state = (ulong)random.NextInt64() | 1;
        for (var i = 0; i < value.Length; i++)
        {
            if (i % 8 == 0)
            {
                state ^= state << 13;
                state ^= state >> 7;
                state ^= state << 17;
            }
            value[i] = (byte)('!' + (((byte)(state >> (i % 8 * 8)) * ('~' - '!')) >> 8));
        }
    }

    /// <summary>Makes it the value of a key.</summary>
    public static void Write(Span<byte> value, int key, long counter)
    {
        KeyFormat.Write(key, value);
        if (value.Length < CounterAt + CounterDigits)
            return;
        value[KeyFormat.Length] = (byte)':';
        counter.TryFormat(value.Slice(CounterAt, CounterDigits), out _, "x16");
    }

    /// <summary>Whether it is a value of this key with this length.</summary>
    public static bool Matches(ReadOnlySpan<byte> value, int key, int bytes) =>
        value.Length == bytes && KeyFormat.TryRead(value[..KeyFormat.Length], out var found) && found == key;
}
